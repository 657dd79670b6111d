package drilltest

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/mod/semver"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/sample"
	"github.com/etcdplay/etcdplay/cmd/internal/e2e/drill"
)

// forgetful is a release whose database never learns that a member was promoted.
const forgetful = "3.5.16"

var releases = []string{"3.4", forgetful, "3.5", "3.6", "3.7"}

// kind is an entry of `sandbox wreck --list --json`.
type kind struct {
	drill.Fault
	TLS        bool   `json:"tls"`
	Plain      bool   `json:"plain"`
	MinMembers int    `json:"min_members"`
	MinRelease string `json:"min_release"`
	MaxRelease string `json:"max_release"`
}

func (k kind) fitsRelease(release string) bool {
	minor := semver.MajorMinor("v" + release)[1:]
	return minor >= k.MinRelease && minor <= cmp.Or(k.MaxRelease, minor)
}

// editsPeerURLs reports whether the fault changes settings that a member with etcd's defaults does not have.
func (k kind) editsPeerURLs() bool {
	return slices.Contains([]string{"address-changed", "all-addresses-changed", "peer-port-changed", "peer-url-wrong"}, k.Kind)
}

func (k kind) fits(d draw) bool {
	if d.defaults && k.editsPeerURLs() {
		return false
	}
	return k.fitsRelease(d.release) && d.members >= k.MinMembers && (d.tls || !k.TLS) && (!d.tls || !k.Plain)
}

// draw is all that decides a drill.
type draw struct {
	seed              uint64
	members           int
	release           string
	debian, tls, auth bool
	id                bool // the inventory has the cluster's ID
	cut               bool // the power is cut after the faults
	defaults          bool // a single member without a name, peer URLs or a token in its settings; see useDefaults
	promoted          int  // the host whose member was added as a learner and promoted; 0 for none
	faults            []hit
	past
}

// hit is one fault. What is left out is drawn when the fault is applied.
type hit struct {
	kind  string
	hosts []int // their numbers; the spare comes after the members
}

// newDraw draws a cluster with n faults.
func newDraw(seed uint64, n int) draw {
	r := rand.New(rand.NewPCG(seed, 0))
	d := draw{
		seed:    seed,
		members: []int{1, 1, 1, 5, 5, 3}[min(r.IntN(20), 5)],
		release: releases[r.IntN(len(releases))],
		debian:  r.IntN(3) == 0, tls: r.IntN(5) < 2, auth: r.IntN(5) == 0,
		id: r.IntN(5) > 0, cut: r.IntN(3) == 0,
		faults: make([]hit, n),
	}
	if chance := r.IntN(4); d.members > 1 && (chance == 0 || d.release == forgetful && chance < 3) {
		d.promoted = 1 + r.IntN(d.members)
	}
	d.defaults = r.IntN(3) > 0 && d.mayUseDefaults() // drawn last, so that it changes nothing else of a seed
	return d
}

// mayUseDefaults reports whether the cluster can be what a package leaves.
func (d draw) mayUseDefaults() bool { return d.members == 1 && !d.tls && !d.auth }

// candidates returns what to try for the i-th fault, in order, until one applies. Kinds are sorted
// by a hash, so a new kind in the catalogue changes few draws.
func (d draw) candidates(i int, catalogue []kind) []hit {
	wanted := d.faults[i]
	kinds := slices.DeleteFunc(slices.Clone(catalogue), func(k kind) bool {
		if wanted.kind != "" {
			return k.Kind != wanted.kind
		}
		return !k.fits(d)
	})
	slices.SortFunc(kinds, func(a, b kind) int {
		return cmp.Compare(sample.Hash(d.seed, i, a.Kind), sample.Hash(d.seed, i, b.Kind))
	})

	sets := [][]int{wanted.hosts}
	if wanted.hosts == nil {
		r := rand.New(rand.NewPCG(d.seed, uint64(i+1)))
		order := r.Perm(d.members)
		for j := range order {
			order[j]++
		}
		n := min(d.members, []int{1, 1, 1, 2, d.members}[r.IntN(5)])
		sets = [][]int{slices.Sorted(slices.Values(order[:n]))}
		for _, host := range append(order, d.members+1) {
			if n > 1 || host != order[0] {
				sets = append(sets, []int{host})
			}
		}
	}
	var all []hit
	for _, k := range kinds {
		for _, hosts := range sets {
			if k.Kind == "database-keys-stale" && 2*len(hosts) >= d.members { // the operator of a drill cannot stop a cluster on advice
				continue
			}
			if !k.Lost || wanted.hosts != nil || hosts[0] <= d.members { // the spare may be the last machine
				all = append(all, hit{k.Kind, hosts})
			}
		}
	}
	return all
}

// switches returns the parts of the draw that are true or false, in the order in which they are written.
func (d *draw) switches() ([]string, []*bool) {
	return []string{"debian", "tls", "auth", "id", "cut", "defaults"}, []*bool{&d.debian, &d.tls, &d.auth, &d.id, &d.cut, &d.defaults}
}

// String returns the draw as parseDraw reads it.
func (d draw) String() string {
	text := fmt.Sprintf("seed=%d members=%d release=%s promoted=%d", d.seed, d.members, d.release, d.promoted)
	names, values := d.switches()
	for i, name := range names {
		if name != "defaults" || d.defaults { // recorded drills are named by this text
			text += fmt.Sprintf(" %s=%t", name, *values[i])
		}
	}
	var faults []string
	for _, h := range d.faults {
		one := h.kind
		if h.hosts != nil {
			one += "@" + strings.ReplaceAll(strings.Trim(fmt.Sprint(h.hosts), "[]"), " ", ",")
		}
		faults = append(faults, one)
	}
	return text + d.past.String() + " faults=" + strings.Join(faults, "+")
}

// parseDraw reads words such as "seed=7 release=3.5 cut=true faults=log-missing@1,2+frozen". What
// is left out is drawn from the seed, as for a pair, but for promoted and defaults.
func parseDraw(text string) (d draw, err error) {
	given := map[string]string{}
	for word := range strings.FieldsSeq(text) {
		name, value, _ := strings.Cut(word, "=")
		given[name] = value
	}
	seed, err := strconv.ParseUint(cmp.Or(given["seed"], "0"), 10, 64)
	if err != nil {
		return d, fmt.Errorf("seed: %w", err)
	}
	d = newDraw(seed, 2)
	d.promoted, d.defaults = 0, false
	names, switches := d.switches()
	for name, value := range given {
		switch i := slices.Index(names, name); {
		case i >= 0:
			*switches[i], err = strconv.ParseBool(value)
		case name == "members":
			d.members, err = strconv.Atoi(value)
		case name == "promoted":
			d.promoted, err = strconv.Atoi(value)
		case name == "release":
			d.release = value
		case name == "faults":
			d.faults, err = parseHits(value)
		case slices.Contains(wordsOfPast, name):
			err = d.past.set(name, value)
		case name != "seed":
			err = fmt.Errorf("a draw has only seed, members, release, promoted, faults, %s", strings.Join(append(names, wordsOfPast...), ", "))
		}
		if err != nil {
			return d, fmt.Errorf("%s: %w", name, err)
		}
	}
	if d.defaults && !d.mayUseDefaults() {
		return d, errors.New("defaults needs members=1 tls=false auth=false")
	}
	if len(d.jobs) > 0 && !d.isLife() {
		return d, errors.New("jobs needs begin=init or begin=bootstrap")
	}
	return d, nil
}

func parseHits(text string) ([]hit, error) {
	var all []hit
	for one := range strings.SplitSeq(text, "+") {
		name, hosts, _ := strings.Cut(one, "@")
		h := hit{kind: name}
		for host := range strings.FieldsFuncSeq(hosts, func(r rune) bool { return r == ',' }) {
			n, err := strconv.Atoi(host)
			if err != nil {
				return nil, err
			}
			h.hosts = append(h.hosts, n)
		}
		all = append(all, h)
	}
	return all, nil
}

// TestDraw: the text that a failure prints gives the same drill.
func TestDraw(t *testing.T) {
	for seed := range uint64(50) {
		d := newDraw(seed, 2)
		if seed%2 == 0 {
			d = newLife(seed)
			d.jobs[0].name = "backup"
		}
		d.faults[0] = hit{}
		d.faults[0] = d.candidates(0, []kind{{Kind: "a"}})[0]
		d.seed++ // nothing may be left to it
		if got, err := parseDraw(d.String()); err != nil || fmt.Sprintf("%#v", got) != fmt.Sprintf("%#v", d) {
			t.Errorf("got %v, %v, want %v", got, err, d)
		}
	}
	if _, err := parseDraw("host=1"); err == nil {
		t.Error("an unknown word is accepted")
	}
}
