// Package sample makes the choices of tests. A choice depends on the seed, the name of the test and its own
// name, and on nothing else: not on the day, and not on another choice. The package knows no test, and
// nothing of the program. Begin reading with Each.
package sample

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
)

// Each runs a parallel subtest CHOICE=VALUE for each value. The suite decides which of them are in the fixed
// list. With -short, the test has to come here before it skips, so that the values are listed.
func Each[T any](t *testing.T, choice string, values []T, test func(*testing.T, T)) {
	for _, v := range values {
		t.Run(fmt.Sprintf("%s=%v", choice, v), func(t *testing.T) {
			t.Parallel()
			test(t, v)
		})
	}
}

// Draw returns a number from 0 to n-1, for a choice that is made while the test runs.
func Draw(t testing.TB, choice string, n int) int {
	return int(Hash(Seed(), t.Name(), choice) % uint64(n))
}

// Some returns n of the values, or all of them if TakesAll.
func Some[T any](t testing.TB, choice string, n int, values []T) []T {
	if TakesAll() || n >= len(values) {
		return values
	}
	places := make([]int, len(values))
	for i := range places {
		places[i] = i
	}
	var taken []T
	for _, i := range Shuffle(places, Seed(), t.Name(), choice)[:n] {
		taken = append(taken, values[i])
	}
	return taken
}

// Shuffle returns the values in an order that the key decides. One more value leaves the order of the others.
func Shuffle[T any](values []T, key ...any) []T {
	return slices.SortedFunc(slices.Values(values), func(a, b T) int { return cmp.Compare(Hash(key, a), Hash(key, b)) })
}

// Hash returns a number that depends only on the values.
func Hash(values ...any) uint64 {
	sum := sha256.Sum256(fmt.Appendln(nil, values...))
	return binary.BigEndian.Uint64(sum[:])
}

// TakesAll reports whether make test-all runs the test.
func TakesAll() bool { return os.Getenv("ETCDPLAY_MATRIX") == "all" }

// Seed returns $ETCDPLAY_SEED, or else a number that the files of the commit decide. Markdown does not count,
// so a commit of docs has the sample of the commit before it.
func Seed() string {
	if seed := os.Getenv("ETCDPLAY_SEED"); seed != "" {
		return seed
	}
	return seedOfCommit()
}

var seedOfCommit = sync.OnceValue(func() string { return readSeed(".") })

func readSeed(dir string) string {
	out, _ := exec.Command("git", "-C", dir, "ls-tree", "-rz", "--full-tree", "HEAD").Output() // outside a clone, there is one seed
	files := slices.DeleteFunc(strings.Split(string(out), "\x00"), func(f string) bool { return strings.HasSuffix(f, ".md") })
	return fmt.Sprint(Hash(files) % 1e6)
}
