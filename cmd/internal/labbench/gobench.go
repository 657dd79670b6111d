package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"os/exec"
	"strconv"
	"strings"
)

// figures is what Go's benchmarks print: by benchmark, by unit.
type figures map[string]map[string]float64

// of is one figure, and NaN if it was not measured.
func (f figures) of(benchmark, unit string) float64 {
	if v, ok := f[benchmark][unit]; ok {
		return v
	}
	return math.NaN()
}

// goBenchmark is one call of go test, for a part of the document.
type goBenchmark struct{ part, pkg, bench, time string }

var goBenchmarks = []goBenchmark{
	{"hosts", "./engine/conn/ssh", "^BenchmarkFanOut$/^10$", "5x"},
	{"hosts", "./engine/conn/ssh", "^BenchmarkFanOut$/^100$", "3x"},
	{"hosts", "./engine/conn/ssh", "^BenchmarkFanOut$/^1000$", "1x"},
	{"upload", "./engine/conn/ssh", "^BenchmarkUpload$", "2x"},
	{"program", "./cmd/etcdplay", "^BenchmarkCommand$", "50x"},
	{"program", "./cmd/etcdplay", "^(BenchmarkPlan|BenchmarkReplace)$", "3x"},
	{"program", "./engine/runs", "^BenchmarkTask$", "200x"},
	{"growth", "./cmd/etcdplay", "^BenchmarkGrowth$", "3x"},
	{"upkeep", "./cmd/internal/scripttest", "^BenchmarkUpkeep$", "2x"},
	{"upkeep", "./cmd/internal/scripttest", "^BenchmarkFreeSpace$", "1x"},
	{"backup", "./cmd/internal/scripttest", "^BenchmarkBackup$", "2x"},
}

// run returns what the benchmark prints. etcds is the folder with the releases of etcd.
func (g goBenchmark) run(ctx context.Context, etcds string) (figures, error) {
	cmd := exec.CommandContext(ctx, "go", "test", "-run", "^$", "-bench", g.bench, "-benchtime", g.time, "-timeout", "10m", g.pkg)
	cmd.Env = append(os.Environ(), "ETCDPLAY_ETCDS="+etcds)
	var out strings.Builder
	cmd.Stdout, cmd.Stderr = io.MultiWriter(&out, os.Stderr), os.Stderr
	err := cmd.Run()
	all := parse(out.String())
	if err == nil && len(all) == 0 {
		err = errors.New("there is no such benchmark")
	}
	if err != nil {
		err = fmt.Errorf("%s %s: %w", g.pkg, g.bench, err)
	}
	return all, err
}

// parse reads lines like
//
//	BenchmarkPlan/tasks=1000-2   3   1234 ns/op   1.2 µs/task
func parse(out string) figures {
	all := figures{}
	for line := range strings.Lines(out) {
		words := strings.Fields(line)
		if len(words) < 4 || !strings.HasPrefix(words[0], "Benchmark") {
			continue
		}
		name := strings.TrimPrefix(words[0], "Benchmark")
		if i := strings.LastIndexByte(name, '-'); i > 0 {
			name = name[:i] // the number of processors
		}
		units := map[string]float64{}
		for i := 2; i+1 < len(words); i += 2 {
			if v, err := strconv.ParseFloat(words[i], 64); err == nil {
				units[words[i+1]] = v
			}
		}
		all[name] = units
	}
	return all
}

// measureGo runs the benchmarks of a part, and adds what they print to all.
func measureGo(ctx context.Context, etcds, part string, all figures) error {
	var failed error
	for _, g := range goBenchmarks {
		if g.part != part {
			continue
		}
		f, err := g.run(ctx, etcds)
		failed = errors.Join(failed, err)
		for name, units := range f {
			all[name] = units
		}
	}
	return failed
}
