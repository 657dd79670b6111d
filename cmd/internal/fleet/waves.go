package fleet

import (
	"fmt"
	"strconv"
	"strings"
)

// ListNames joins names for a message. A long list is cut: "a, b, c, d, e and 7 more".
func ListNames(names []string) string {
	const most = 5
	if len(names) > most+1 {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
	}
	return strings.Join(names, ", ")
}

// CutWaves puts the first clusters into the canary, and the others into waves. sizes is a number of
// clusters, a share of all such as 10%, or a list of these, whose last one is repeated.
func CutWaves(names []string, canary int, sizes string) ([]Cluster, error) {
	var counts []int
	for size := range strings.SplitSeq(sizes, ",") {
		number, isShare := strings.CutSuffix(strings.TrimSpace(size), "%")
		n, err := strconv.Atoi(strings.TrimSpace(number))
		if err != nil || n < 1 || isShare && n > 100 {
			return nil, fmt.Errorf("%q is not the size of a wave; write a number of clusters such as 5, a percentage such as 10%%, or several such as 5,25%%", size)
		}
		if isShare {
			n = (len(names)*n + 99) / 100
		}
		counts = append(counts, n)
	}
	clusters := make([]Cluster, len(names))
	wave, room := 0, canary
	for i, name := range names {
		if room == 0 {
			wave, room = wave+1, counts[min(wave, len(counts)-1)]
		}
		room--
		clusters[i] = Cluster{Name: name, Wave: wave, State: Waiting}
	}
	return clusters, nil
}

// Waves returns the clusters of each wave, the canary first.
func (f *Fleet) Waves() (waves [][]Cluster) {
	first := 0
	for i := range f.Clusters {
		if i+1 == len(f.Clusters) || f.Clusters[i+1].Wave != f.Clusters[i].Wave {
			waves, first = append(waves, f.Clusters[first:i+1]), i+1
		}
	}
	return waves
}

// WaveName returns "canary" or "wave 3".
func (c Cluster) WaveName() string {
	if c.Wave == 0 {
		return "canary"
	}
	return fmt.Sprint("wave ", c.Wave)
}

// Tally returns how many clusters have each state: "3 ok, 1 failed".
func Tally(clusters []Cluster) string {
	var parts []string
	for _, s := range []State{OK, Failed, Interrupted, Running, Skipped, Waiting} {
		if n := (&Fleet{Clusters: clusters}).Count(s); n > 0 {
			parts = append(parts, fmt.Sprint(n, " ", s))
		}
	}
	return strings.Join(parts, ", ")
}
