package ssh

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"

	"github.com/etcdplay/etcdplay/engine/secret"
)

// Processes share SudoAnswers through an inherited file without a name, which disappears with the last of them. The
// file has a header, and then the histories as JSON. The salt is only in the environment, like the passwords.

// answersVariable has the descriptor of that file, a colon, and the salt.
const answersVariable = "ETCDPLAY_SUDO_ANSWERS"

// headerSize is the length of a result of makeHeader.
const headerSize = 32

func makeHeader(salt string) []byte { return []byte(secret.Salted(salt, answersVariable)) }

// ShareWith makes the etcdplay that cmd will start use the same answers. It adds to the command's Env and ExtraFiles.
// dir is a directory for a temporary file, on a system that cannot keep one in memory.
func (a *SudoAnswers) ShareWith(cmd *exec.Cmd, dir string) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.file == nil {
		if err := a.createFile(dir); err != nil {
			return fmt.Errorf("create the record of sudo's answers: %w", err)
		}
	}
	cmd.ExtraFiles = append(cmd.ExtraFiles, a.file)
	cmd.Env = append(cmd.Environ(), fmt.Sprintf("%s=%d:%s", answersVariable, syscall.Stderr+len(cmd.ExtraFiles), a.salt))
	return nil
}

func (a *SudoAnswers) createFile(dir string) error {
	a.setUp()
	text, err := json.Marshal(a.passwords)
	if err != nil {
		return err
	}
	file, err := createUnnamed(dir)
	if err != nil {
		return err
	}
	if _, err := file.Write(append(makeHeader(a.salt), text...)); err != nil {
		file.Close()
		return err
	}
	a.file = file
	return nil
}

// createUnnamed prefers memory to dir, whose disk may be full, or on NFS.
func createUnnamed(dir string) (*os.File, error) {
	if file, err := createInMemory("sudo-answers"); err == nil {
		return file, nil
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	file, err := os.CreateTemp(dir, ".sudo-answers-")
	if err != nil {
		return nil, err
	}
	if err := os.Remove(file.Name()); err != nil {
		file.Close()
		return nil, err
	}
	return file, nil
}

// InheritSudoAnswers returns the answers that the parent process has shared, or else empty ones. env is the
// environment of this process.
func InheritSudoAnswers(env map[string]string) *SudoAnswers {
	number, salt, _ := strings.Cut(env[answersVariable], ":")
	descriptor, err := strconv.Atoi(number)
	if err != nil {
		return new(SudoAnswers)
	}
	// A program that a task starts gets the variable without the file, so the descriptor may be something else.
	header := make([]byte, headerSize)
	_, err = syscall.Pread(descriptor, header, 0)
	if err != nil || !bytes.Equal(header, makeHeader(salt)) {
		return new(SudoAnswers)
	}
	syscall.CloseOnExec(descriptor)
	return &SudoAnswers{salt: salt, file: os.NewFile(uintptr(descriptor), "the record of sudo's answers")}
}

// synchronize calls change between reading and writing the shared file, if there is one. The caller has locked a.mu.
func (a *SudoAnswers) synchronize(change func()) error {
	if a.file == nil {
		change()
		return nil
	}
	if err := a.setLock(syscall.F_WRLCK); err != nil {
		return fmt.Errorf("lock the record of sudo's answers: %w", err)
	}
	defer func() { _ = a.setLock(syscall.F_UNLCK) }() // the end of the process releases it too
	// The decoder stops after one value, so the rest of a longer, earlier text does no harm.
	if err := json.NewDecoder(io.NewSectionReader(a.file, headerSize, math.MaxInt32)).Decode(&a.passwords); err != nil {
		return fmt.Errorf("read the record of sudo's answers: %w", err)
	}
	change()
	text, err := json.Marshal(a.passwords)
	if err != nil {
		return err
	}
	_, err = a.file.WriteAt(text, headerSize)
	return err
}

// setLock uses fcntl, because all processes that have inherited a descriptor would hold a flock together.
func (a *SudoAnswers) setLock(kind int16) error {
	for {
		err := syscall.FcntlFlock(a.file.Fd(), syscall.F_SETLKW, &syscall.Flock_t{Type: kind})
		if err != syscall.EINTR {
			return err
		}
	}
}
