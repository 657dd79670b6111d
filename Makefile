# etcdplay's make targets. docs/developers/tests.md says which tests to run for which change.

GO       ?= go
VERSION  ?= 0.1.0
# How often each target is run. Go can end a fuzzing by time as a failure where
# the machine is slow (golang.org/issue/75804).
FUZZTIME ?= 20000x
FUZZ     ?= .
CACHE    := $(CURDIR)/.cache
ETCDS    := $(CACHE)/etcd
LAB      := $(CACHE)/lab
LAB_ETCD  ?= 3.6
LAB_HOSTS ?= 4
export CGO_ENABLED ?= 0
# The same for the program and for tests, so that what both need is compiled once.
export GOFLAGS := $(strip $(GOFLAGS) -trimpath)

.PHONY: build dist demo quick test test-all test-status explore mutants drill reversible check lint races-engine races-compiled races-tasks kills-engine build-macos fuzz vuln \
	bench bench-fleet bench-lab etcds $(LAB)/rootfs/.complete lab lab-down clean

build: ## the programs bin/etcdplay and bin/etcdplay-fleet, as they are released; on macOS also the Linux binaries for hosts
	$(GO) run ./cmd/dist -version $(VERSION) -program bin/etcdplay

dist: ## archives, .deb and .rpm for amd64 and arm64, an archive for macOS, with checksums, in dist/
	testdata/tools.sh nfpm
	$(GO) run ./cmd/dist -version $(VERSION) -nfpm $(CACHE)/nfpm/nfpm

demo: ## replace a failed member of a genuine cluster, on this machine
	@echo "Building bin/etcdplay. The first build compiles etcd too, and takes up to five minutes on two cores."
	@$(GO) build -ldflags '-s -w' -o bin/etcdplay ./cmd/etcdplay
	bin/etcdplay demo

# Compiler and linters are faster with fewer garbage collections.
build dist demo quick test test-all test-status explore lint races-engine races-compiled kills-engine: export GOGC := 400

quick test test-all test-status explore: ## unit tests; those and a dozen scenarios; the fixed list; its recorded results; new cases
	@$(GO) build -buildvcs=false -o .cache/suite ./cmd/internal/dev/suite
	@exec .cache/suite -only '$(subst ','\'',$(value ONLY))' -seed '$(SEED)' -part '$(PART)' \
		-from '$(subst ','\'',$(value FROM))' -since '$(SINCE)' $(if $(JOBS),-jobs $(JOBS)) $(if $(MINUTES),-for '$(MINUTES)') $@

mutants drill reversible races-tasks kills-engine bench bench-fleet: export ETCDPLAY_SLOW := 1

mutants: etcds ## whether the tests catch each bug of testdata/mutants; BUG=LIST/regexp chooses
	ETCDPLAY_ETCDS=$(ETCDS) $(GO) test -vet=off -count=1 -v -timeout 2h -run 'TestMutants/$(BUG)' ./cmd/internal/e2e/mutanttest

drill: etcds ## the drills that DRILL describes, one in each line
	@test -n '$(DRILL)' || { echo "DRILL is not set; make test-all ONLY=drills runs all drills"; exit 2; }
	ETCDPLAY_ETCDS=$(ETCDS) ETCDPLAY_DRILL='$(DRILL)' $(GO) test -vet=off -count=1 -v -run TestSample ./cmd/internal/e2e/drilltest

reversible: etcds $(LAB)/rootfs/.complete ## the one generated fault that FAULT describes; needs root
	@test -n '$(FAULT)' || { echo "FAULT is not set; make explore ONLY=reversible draws faults"; exit 2; }
	ETCDPLAY_ETCDS=$(ETCDS) ETCDPLAY_LAB=$(LAB) ETCDPLAY_FAULT='$(FAULT)' \
		$(GO) test -vet=off -tags faultinject -count=1 -v -timeout 1h -run TestOneReversible ./cmd/internal/e2e/drilltest

check: lint races-engine ## what CI checks besides the tests

# The tag adds the code for kill tests, and leaves out only the files fault_off.go.
lint:
	@out=$$(git ls-files -co --exclude-standard '*.go' | xargs $(GO) tool gofumpt -l); test -z "$$out" || { echo "gofumpt would change:"; echo "$$out"; exit 1; }
	$(GO) vet -tags faultinject ./...
	$(GO) fix -diff -tags faultinject ./...
	$(GO) tool staticcheck -tags faultinject ./...
	.ci/shellcheck

# By default, a program with the race detector sleeps for a second at its end.
RACE := CGO_ENABLED=1 GORACE=atexit_sleep_ms=0 $(GO) test -vet=off -race -p 3 -parallel 2 -timeout 30m
races-engine:
	ETCDPLAY_ETCDS= ETCDPLAY_NOSKIP= ETCDPLAY_LARGE= ETCDPLAY_SLOW= $(RACE) ./engine/conn/ssh ./engine/...

races-compiled:
	CGO_ENABLED=1 $(GO) list -race -test -export ./engine/... >/dev/null

races-tasks:
	$(RACE) ./tasks/internal/types/cluster ./tasks/internal/types/snapshot/... ./tasks/... ./engine/onhost ./cmd/internal/hosts/... ./cmd/internal/fleet

kills-engine: ## kills the engine itself at each point, which needs a build tag
	$(GO) test -vet=off -tags faultinject -run 'KilledAnywhere|Forgetting' ./engine/runs

build-macos:
	GOOS=darwin GOARCH=arm64 $(GO) build -gcflags='all=-N -l -dwarf=false' -o /dev/null ./cmd/etcdplay

fuzz: ## every fuzz target in the folders FUZZ, FUZZTIME each
	@set -e; corpus=$$($(GO) env GOCACHE)/fuzz; \
	for dir in $$(git grep -l --untracked '^func Fuzz' -- $(FUZZ) | xargs -n1 dirname | sort -u); do \
		$(GO) test -vet=off -c -fuzz . -ldflags '-s -w' -o $(CACHE)/$@.test ./$$dir; \
		for target in $$(sed -n 's/^func \(Fuzz[A-Za-z0-9_]*\)(.*/\1/p' $$dir/*_test.go); do \
			echo "$$dir $$target"; \
			(cd $$dir && $(CACHE)/$@.test -test.run '^$$' -test.fuzz "^$$target\$$" -test.fuzztime $(FUZZTIME) \
				-test.fuzzminimizetime 10x -test.fuzzcachedir "$$corpus/$$($(GO) list)"); \
		done; \
	done

vuln: ## known vulnerabilities in what is built; needs the vulnerability database
	$(GO) tool govulncheck ./...

bench: build ## Go benchmarks
	testdata/tools.sh etcd versitygw rclone
	ETCDPLAY_ETCDS=$(ETCDS) ETCDPLAY_VERSITYGW=$(CACHE)/versitygw/versitygw ETCDPLAY_RCLONE=$(CACHE)/rclone/usr/bin/rclone $(GO) test -run '^$$' -bench . -benchmem ./...

bench-fleet: ## 300 and 1,000 simulated clusters, with and without workers
	testdata/tools.sh temporal-server
	ETCDPLAY_TEMPORAL_SERVER=$(CACHE)/temporal-server/temporal $(GO) test -run '^$$' -bench . -benchtime 1x -timeout 30m ./cmd/internal/e2e/fleettest

bench-lab: build etcds $(LAB)/rootfs/.complete ## beside bash scripts on real hosts: writes docs/developers/benchmarks.md; needs root
	$(GO) build -o bin/bench-lab ./cmd/internal/dev/labbench
	bin/bench-lab -rootfs $(LAB)/rootfs -etcd $(ETCDS)/$(LAB_ETCD) $(FLAGS)

etcds: ## genuine etcd, etcdctl and etcdutl of every supported release, in .cache/etcd
	@testdata/tools.sh etcd

$(LAB)/rootfs/.complete:
	@testdata/tools.sh lab/rootfs

lab: build etcds $(LAB)/rootfs/.complete ## boot a lab of LAB_HOSTS hosts with etcd LAB_ETCD to try things in
	@test ! -e $(LAB)/up || { echo "it is up already; make lab-down ends it"; exit 1; }
	testdata/lab/lab.sh up $(LAB)/up $(LAB)/rootfs $(ETCDS)/$(LAB_ETCD) $(LAB_HOSTS)
	testdata/lab/lab.sh cluster $(LAB)/up 3
	@testdata/lab/lab.sh help $(LAB)/up

lab-down: ## end the lab of make lab
	testdata/lab/lab.sh down $(LAB)/up

clean: ## leaves what all clones share: the folder etcdplay-tests in your cache folder
	@test ! -e .cache/lab/up || testdata/lab/lab.sh down '$(LAB)/up'
	rm -rf bin dist .cache
