package approval

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/etcdplay/etcdplay/engine/planfile"
)

// Checked is one approval, checked against the file of allowed signers.
type Checked struct {
	By      string // the person as the file names them; "" if that is not known
	Key     string // fingerprint
	Problem string // why the approval does not count; "" if it does
}

// Check checks the approvals of the plan with this hash at a time. Each person counts once,
// whatever keys they have: two keys are taken to be of one person if some name fits both, in
// upper or lower case.
func (s *Signers) Check(hash string, approvals []planfile.Signature, at time.Time) []Checked {
	checked := make([]Checked, len(approvals))
	people := make([]person, len(approvals))
	for i, a := range approvals {
		key, err := Verify(hash, a)
		if err == nil {
			checked[i].Key = ssh.FingerprintSHA256(key)
			people[i], err = s.find(key, at)
			checked[i].By = people[i].name
		}
		if err != nil {
			checked[i].Problem = err.Error()
		}
	}
	for i, twin := range findTwins(people) {
		if checked[i].Problem != "" || twin == i {
			continue
		}
		checked[i].Problem = "this person has already approved"
		if by := people[twin].name; by != people[i].name {
			checked[i].Problem = fmt.Sprintf("this may be the same person as %s, since %s gives both keys a common name", by, s.File)
		}
	}
	return checked
}

// Who returns who may approve plans with the key. The error says why it is nobody.
func (s *Signers) Who(key ssh.PublicKey, at time.Time) (string, error) {
	key, err := ssh.ParsePublicKey(key.Marshal()) // an agent has a type of its own
	if err != nil {
		return "", err
	}
	p, err := s.find(key, at)
	return p.name, err
}

// People returns how many different people can approve a plan at a time: math.MaxInt if an
// authority can certify any number of them.
func (s *Signers) People(at time.Time) int {
	var all []person
	for _, l := range s.lines {
		if l.check(at) != nil {
			continue
		}
		if !l.CertAuthority {
			if len(l.accepted()) > 0 {
				all = append(all, s.withAllNames(person{}, l.Key))
			}
			continue
		}
		for _, name := range l.accepted() {
			if hasWildcard(name) {
				return math.MaxInt
			}
			all = append(all, person{names: []string{name}})
		}
	}
	n := 0
	for i, twin := range findTwins(all) {
		if twin == i && len(all[i].names) > 0 {
			n++
		}
	}
	return n
}

// findTwins returns for each person another one who may be the same and who counts instead, or the
// person itself.
func findTwins(people []person) []int {
	order := make([]int, len(people))
	for i := range order {
		order[i] = i
	}
	// A key that several people share comes after those that have one owner.
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(people[a].breadth(), people[b].breadth()) })
	twins := make([]int, len(people))
	var counted []int
	for _, i := range order {
		twins[i] = i
		if at := slices.IndexFunc(counted, func(j int) bool { return same(people[i], people[j]) }); at >= 0 {
			twins[i] = counted[at]
		} else {
			counted = append(counted, i)
		}
	}
	return twins
}

// same reports whether both can be one person.
func same(a, b person) bool {
	return a.key != "" && a.key == b.key || slices.ContainsFunc(a.names, func(n string) bool {
		return slices.ContainsFunc(b.names, func(m string) bool { return overlap(strings.ToLower(n), strings.ToLower(m)) })
	})
}

// breadth is larger the more names the person's key is good for.
func (p person) breadth() int {
	if slices.ContainsFunc(p.names, hasWildcard) {
		return math.MaxInt
	}
	return len(p.names)
}
