package ssh

import (
	"errors"
	"os"
)

// createInMemory fails, because macOS has no memfd_create.
func createInMemory(string) (*os.File, error) { return nil, errors.ErrUnsupported }
