//go:build !companion

package defrag

import "os"

// createUnnamed names the file at once: macOS cannot do that later.
func createUnnamed(name string) (*os.File, func() error, error) { return createNamed(name) }
