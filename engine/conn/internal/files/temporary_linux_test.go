package files_test

import (
	"os"
	"os/exec"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn/internal/files"
)

// TestKilledWrite: the next write of a file removes what a killed one has left, and spares one that is under way.
func TestKilledWrite(t *testing.T) {
	root, err := files.Open("/")
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	for name, r := range map[string]tree{"root": root, "plain": &files.Plain{}} {
		t.Run(name, func(t *testing.T) {
			write := func(dir string, meanwhile func(int64)) {
				f := text("content")
				f.Progress = meanwhile
				if err := r.WriteFile(t.Context(), dir+"/file", f); err != nil {
					t.Fatal(err)
				}
			}
			if dir := os.Getenv("KILLED_WRITE"); dir != "" {
				write(dir, func(int64) { os.Exit(1) })
			}
			dir := t.TempDir()
			killed := exec.Command(os.Args[0], "-test.run="+t.Name())
			killed.Env = append(os.Environ(), "KILLED_WRITE="+dir)
			out, err := killed.CombinedOutput()
			if left, _ := os.ReadDir(dir); err == nil || len(left) != 1 {
				t.Fatalf("the killed write: got %v, %v, %s, want one temporary file", left, err, out)
			}
			write(dir, func(int64) { write(dir, nil) })
			if left, _ := os.ReadDir(dir); len(left) != 1 || left[0].Name() != "file" {
				t.Errorf("got %v, want only the file", left)
			}
		})
	}
}
