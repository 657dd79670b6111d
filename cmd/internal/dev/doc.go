// Package dev groups the tools of development: the runner of the test suite, the benchmarks on the lab, the build of
// the latest release, and the seeds and waits that tests share. The product must not know any of them.
package dev
