# etcdplay's make targets. `make test` and `make check` are what CI runs.

GO       ?= go
VERSION  ?= 0.1.0
# How often each target is run. Go can end a fuzzing by time as a failure where
# the machine is slow (golang.org/issue/75804).
FUZZTIME ?= 20000x
FUZZ     ?= .
CACHE    := $(CURDIR)/.cache
ETCDS    := $(CACHE)/etcd
LAB      := $(CACHE)/lab
KUBE     := $(CACHE)/kube
LAB_ETCD  ?= 3.6
LAB_HOSTS ?= 4
export CGO_ENABLED ?= 0
# The same for the program and for tests, so that what both need is compiled once.
export GOFLAGS := $(strip $(GOFLAGS) -trimpath)

# Tests run through gotestsum: it names each one as it ends, and runs one that
# failed once more. What passes only then is listed in UNSTABLE, a bug to find.
GOTESTSUM := $(CACHE)/gotestsum
NFPM      := $(CACHE)/nfpm
VERSITYGW := $(CACHE)/versitygw
TEMPORAL  := $(CACHE)/temporal
RCLONE    := $(CACHE)/rclone
UNSTABLE  := $(CACHE)/unstable
FORGET     = @mkdir -p $(UNSTABLE) && rm -f $(UNSTABLE)/$@*
TESTS      = $(GOTESTSUM) --format testname --format-hide-empty-pkg --hide-summary skipped \
	--rerun-fails=1 --rerun-fails-abort-on-data-race --rerun-fails-report $(UNSTABLE)/$@

GOFILES  := $(shell git ls-files '*.go' 2>/dev/null)

.PHONY: build dist tools quick test release-test matrix truth drill fleet-test bench-fleet how-long demo check check-code check-races fuzz fuzz-unguided bench vuln etcds lab lab-down lab-test lab-story kube-test kube-sample patroni-test bench-lab clean

build: ## the programs bin/etcdplay and bin/etcdplay-fleet, as they are released
	$(GO) run ./cmd/dist -version $(VERSION) -program bin/etcdplay

dist: $(NFPM) ## archives, .deb and .rpm for amd64 and arm64, an archive for macOS, with checksums, in dist/
	$(GO) run ./cmd/dist -version $(VERSION) -nfpm $(NFPM)

demo: build ## replace a failed member of a genuine cluster, on this machine
	bin/etcdplay demo

# Neither other releases of etcd nor other hosts: what needs them is skipped.
# The packages cmd/internal/*test run the program as a process, and are left out.
quick: ## all unit tests, in about two minutes
	ETCDPLAY_ETCDS= ETCDPLAY_VERSITYGW= ETCDPLAY_NOSKIP= $(GO) test -short $$($(GO) list ./... | grep -v '/cmd/internal/[a-z]*test$$')

how-long:
	@echo 'make test takes about 25 minutes on two cores, and about 15 more the first time.'
	@echo 'make quick runs the unit tests in about two minutes.'

# Two packages are tested at a time, each with four tests, which mostly wait: a script
# takes a fifth of a core. With many more clusters at once, etcd's timers suffer on
# two cores. `make check` vets the code, and CI leaves out of PACKAGES what release-test
# and check-races test. The longest package goes first, so that it does not run alone at the end.
PACKAGES := ./...
TIMEOUT  := 40m
test: how-long build tools ## everything, against genuine etcd of every supported version
	$(FORGET)
	ETCDPLAY_ETCDS=$(ETCDS) ETCDPLAY_LAB= ETCDPLAY_NFPM=$(NFPM) ETCDPLAY_TEMPORAL_SERVER=$(TEMPORAL) ETCDPLAY_VERSITYGW=$(VERSITYGW) $(TESTS) --packages './cmd/internal/scripttest $(PACKAGES)' -- -vet=off -timeout $(TIMEOUT) -parallel 4

tools: $(TEMPORAL) etcds $(GOTESTSUM) $(NFPM) $(VERSITYGW) ## the programs that make test needs, in .cache

# These compile and compress, and start no etcd. So CI runs them beside the others, at low priority.
release-test: $(NFPM) ## of make test: the packages, go install, and the released Go API
	ETCDPLAY_NFPM=$(NFPM) $(GO) test -vet=off -timeout 90m ./cmd/dist ./cmd/internal/apitest

matrix: ## make test and make lab-test with whole matrices, of which they take a sample each day; then make fuzz
	ETCDPLAY_MATRIX=all $(MAKE) test lab-test fuzz TIMEOUT=3h

truth: etcds ## whether plans are true: all generated clusters and playbooks, of which make test takes some each day
	ETCDPLAY_ETCDS=$(ETCDS) ETCDPLAY_TRUTH=all $(GO) test -vet=off -count=1 -timeout 90m -parallel 8 -run TestPlansAreTrue ./cmd/internal/truthtest

# Six drills at a time fill two cores. More take longer, since idle members cost time too.
# With DRILL, only the one that it describes is run.
SEED   ?= 0
DRILLS ?= 6
drill: etcds ## whether repair cures: each fault on each release, and 300 pairs; SEED=n draws others
	rm -rf $(CACHE)/drill
	ETCDPLAY_ETCDS=$(ETCDS) ETCDPLAY_DRILL='$(DRILL)' ETCDPLAY_DRILL_SEED=$(SEED) ETCDPLAY_DRILL_RESULTS=$(CACHE)/drill \
		$(GO) test -vet=off -count=1 -v -timeout 3h -parallel $(DRILLS) -run '$(if $(DRILL),TestSample,TestSingleFaults|TestPairs)' ./cmd/internal/drilltest

fleet-test: $(TEMPORAL) ## workers killed at many more moments, with Temporal on PostgreSQL; needs Debian's package postgresql
	ETCDPLAY_TEMPORAL_SERVER=$(TEMPORAL) ETCDPLAY_FLEET=all $(GO) test -vet=off -count=1 -timeout 30m -parallel 8 ./cmd/internal/fleettest

bench-fleet: $(TEMPORAL) ## 300 and 1,000 simulated clusters, with and without workers
	ETCDPLAY_TEMPORAL_SERVER=$(TEMPORAL) $(GO) test -run '^$$' -bench . -benchtime 1x -timeout 30m ./cmd/internal/fleettest

lab-test: etcds $(GOTESTSUM) $(VERSITYGW) $(LAB)/rootfs/.complete ## real hosts: containers with systemd, sshd and networks of their own; needs root
	$(FORGET)
	ETCDPLAY_ETCDS=$(ETCDS) ETCDPLAY_LAB=$(LAB) ETCDPLAY_VERSITYGW=$(VERSITYGW) $(TESTS) --rerun-fails-run-root-test --packages ./cmd/internal/labtest -- -vet=off -count=1 -timeout $(TIMEOUT) -parallel 5

patroni-test: etcds $(LAB)/rootfs/.complete ## what each job does to Debian's Patroni and PostgreSQL: the figures of docs/patroni.md; needs root
	testdata/lab/layer.sh $(LAB)/rootfs $(LAB)/patroni patroni python3-etcd postgresql
	ETCDPLAY_ETCDS=$(ETCDS) ETCDPLAY_LAB=$(LAB) ETCDPLAY_LAB_PATRONI=$(LAB)/patroni $(GO) test -vet=off -count=1 -v -timeout 60m -parallel 3 -run TestPatroni ./cmd/internal/labtest

# The control plane is made once, and each test boots a copy. kube-sample takes one of the short steps each day.
kube-test: export ETCDPLAY_MATRIX := all
kube-test kube-sample: $(ETCDS)/3.6/etcd $(LAB)/rootfs/.complete ## a control plane of kubeadm on real hosts; STEPS=regexp chooses; needs root and micromamba
	testdata/lab/kube/build.sh $(KUBE) $(LAB)/rootfs $(ETCDS)/3.6
	ETCDPLAY_ETCDS=$(ETCDS) ETCDPLAY_KUBE=$(KUBE) $(GO) test -vet=off -count=1 -v -timeout 0 -run 'TestKube/$(if $(STEPS),($(STEPS)))' ./cmd/internal/labtest

lab-story: etcds $(VERSITYGW) $(LAB)/rootfs/.complete ## a nightly backup on real hosts, through a move, an upgrade, a restore, full disks and new certificates; needs root
	ETCDPLAY_STORY=1 ETCDPLAY_ETCDS=$(ETCDS) ETCDPLAY_LAB=$(LAB) ETCDPLAY_VERSITYGW=$(VERSITYGW) $(GO) test -vet=off -count=1 -v -timeout 30m -run TestStory ./cmd/internal/labtest

lab: build etcds $(LAB)/rootfs/.complete ## boot a lab of LAB_HOSTS hosts with etcd LAB_ETCD to try things in
	@test ! -e $(LAB)/up || { echo "it is up already; make lab-down ends it"; exit 1; }
	testdata/lab/lab.sh up $(LAB)/up $(LAB)/rootfs $(ETCDS)/$(LAB_ETCD) $(LAB_HOSTS)
	testdata/lab/lab.sh cluster $(LAB)/up 3
	@testdata/lab/lab.sh help $(LAB)/up

lab-down: ## end the lab of make lab
	testdata/lab/lab.sh down $(LAB)/up

$(LAB)/rootfs/.complete: testdata/lab/rootfs.sh testdata/lab/etcd-member.service testdata/lab/etcd-wrapper
	testdata/lab/rootfs.sh $(LAB)/rootfs

RACED := ./engine/... ./cmd/etcdplay/hosts/... ./cmd/etcdplay/fleet
check: check-code check-races ## format, vet, staticcheck, the race detector, a little fuzzing

check-code:
	@out=$$($(GO) tool gofumpt -l $(GOFILES)); test -z "$$out" || { echo "gofumpt would change:"; echo "$$out"; exit 1; }
	$(GO) vet ./...
	$(GO) vet -tags faultinject $$(git grep -l '^//go:build.*faultinject' -- '*.go' | xargs -n1 dirname | sort -u | sed 's,^,./,')
	GOOS=darwin GOARCH=arm64 $(GO) build -gcflags='all=-N -l -dwarf=false' -o /dev/null ./cmd/etcdplay
	$(GO) tool staticcheck ./...
	$(GO) test -vet=off -tags faultinject -run Killed ./engine/runs
	@# What check-races links, compiled already while the processor has time.
	CGO_ENABLED=1 $(GO) list -race -test -export $(RACED) ./tasks/... >/dev/null

# Most of these packages run one test at a time, and none more than two. So three packages
# start fewer clusters at once than make test. The longest go first. By default, a program
# with the race detector sleeps for a second at its end.
check-races: export GORACE := atexit_sleep_ms=0
check-races: etcds $(GOTESTSUM) $(VERSITYGW)
	$(FORGET)
	CGO_ENABLED=1 ETCDPLAY_ETCDS=$(ETCDS) $(TESTS) --packages './engine/conn/ssh $(RACED)' -- -vet=off -p 3 -parallel 2 -race -short -timeout 20m
	CGO_ENABLED=1 ETCDPLAY_ETCDS=$(ETCDS) ETCDPLAY_VERSITYGW=$(VERSITYGW) $(TESTS)-tasks --packages './tasks/etcd ./tasks/snapshot ./tasks/...' -- -vet=off -p 3 -parallel 2 -race -timeout 20m
	$(MAKE) fuzz-unguided FUZZTIME=2000x FUZZ='hcl engine/journal'

# Guidance by coverage needs every package compiled once more, which takes minutes and
# helps a short run little.
fuzz: GUIDED := -fuzz .
fuzz fuzz-unguided: ## every fuzz target in the folders FUZZ, FUZZTIME each; with and without guidance by coverage
	@set -e; corpus=$$($(GO) env GOCACHE)/fuzz; \
	for dir in $$(git grep -l --untracked '^func Fuzz' -- $(FUZZ) | xargs -n1 dirname | sort -u); do \
		$(GO) test -vet=off -c $(GUIDED) -ldflags '-s -w' -o $(CACHE)/$@.test ./$$dir; \
		for target in $$(sed -n 's/^func \(Fuzz[A-Za-z0-9_]*\)(.*/\1/p' $$dir/*_test.go); do \
			echo "$$dir $$target"; \
			(cd $$dir && $(CACHE)/$@.test -test.run '^$$' -test.fuzz "^$$target\$$" -test.fuzztime $(FUZZTIME) \
				-test.fuzzminimizetime 10x -test.fuzzcachedir "$$corpus/$$($(GO) list)"); \
		done; \
	done

bench: build etcds $(VERSITYGW) $(RCLONE) ## Go benchmarks
	ETCDPLAY_ETCDS=$(ETCDS) ETCDPLAY_VERSITYGW=$(VERSITYGW) ETCDPLAY_RCLONE=$(RCLONE) $(GO) test -run '^$$' -bench . -benchmem ./...

bench-lab: build etcds $(LAB)/rootfs/.complete ## beside bash scripts on real hosts: writes docs/benchmarks.md; needs root
	$(GO) build -o bin/bench-lab ./cmd/internal/labbench
	bin/bench-lab -rootfs $(LAB)/rootfs -etcd $(ETCDS)/$(LAB_ETCD) $(FLAGS)

vuln: ## known vulnerabilities in what is built; needs the vulnerability database
	$(GO) tool govulncheck ./...

# A module of its own: what nfpm needs is no part of the program's.
$(NFPM): testdata/nfpm/go.mod
	$(GO) build -C testdata/nfpm -trimpath -ldflags '-s -w' -o $@ github.com/goreleaser/nfpm/v2/cmd/nfpm

# Without inlining, the two servers compile in two thirds of the time. The standard library is compiled already.
QUICKLY := -gcflags='all=-l -dwarf=false' -gcflags=std=

# A genuine S3 server, for the tests of backups.
$(VERSITYGW): testdata/versitygw/go.mod
	$(GO) build -C testdata/versitygw -trimpath $(QUICKLY) -ldflags '-s -w' -o $@ github.com/versity/versitygw/cmd/versitygw

# A genuine Temporal server, for the tests of fleets.
$(TEMPORAL): $(wildcard testdata/temporal/*)
	$(GO) build -C testdata/temporal -trimpath $(QUICKLY) -ldflags '-s -w' -o $@ .

# Debian's, which is not installed.
$(RCLONE):
	@mkdir -p $@.deb && chmod 755 $@.deb
	cd $@.deb && apt-get download rclone && dpkg-deb -x rclone_*.deb . && mv usr/bin/rclone $@
	rm -r $@.deb

$(GOTESTSUM): go.mod
	$(GO) build -trimpath -o $@ gotest.tools/gotestsum

# Genuine etcd, etcdctl and etcdutl of every supported version. 3.5 to 3.7 are
# built from their modules, each in a module of its own (their dependencies do
# not mix); 3.4 is Debian's, unpacked without being installed. 3.5.16 has faults
# that break an upgrade to 3.6.
etcds: $(ETCDS)/3.5/etcd $(ETCDS)/3.6/etcd $(ETCDS)/3.7/etcd $(ETCDS)/3.4/etcd $(ETCDS)/3.5.16/etcd

$(ETCDS)/3.%/etcd: testdata/etcd/v3.%/go.mod
	@mkdir -p $(@D)
	$(GO) build -C testdata/etcd/v3.$* -trimpath -ldflags '-s -w' -o $(@D)/etcdctl go.etcd.io/etcd/etcdctl/v3
	$(GO) build -C testdata/etcd/v3.$* -trimpath -ldflags '-s -w' -o $(@D)/etcdutl go.etcd.io/etcd/etcdutl/v3
	$(GO) build -C testdata/etcd/v3.$* -trimpath -o $@ go.etcd.io/etcd/server/v3

$(ETCDS)/3.5.16/etcd: testdata/etcd/v3.5.16/go.mod
	@mkdir -p $(@D)
	$(GO) build -C testdata/etcd/v3.5.16 -trimpath -o $@ go.etcd.io/etcd/server/v3

$(ETCDS)/3.4/etcd:
	@mkdir -p $(@D)
	testdata/etcd/debian.sh $(@D)

clean:
	@test ! -e $(LAB)/up || testdata/lab/lab.sh down $(LAB)/up
	rm -rf bin dist $(CACHE)
