package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestBenchmarksExist finds each of Go's benchmarks in the package it is run from: go
// test succeeds without a word where there is none.
func TestBenchmarksExist(t *testing.T) {
	for _, g := range goBenchmarks {
		files, err := filepath.Glob(filepath.Join("../../..", g.pkg, "*_test.go"))
		if err != nil {
			t.Fatal(err)
		}
		var source strings.Builder
		for _, file := range files {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			source.Write(text)
		}
		for _, name := range regexp.MustCompile(`Benchmark\w+`).FindAllString(g.bench, -1) {
			if !strings.Contains(source.String(), "\nfunc "+name+"(") {
				t.Errorf("%s has no %s", g.pkg, name)
			}
		}
	}
}
