package lsp

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
)

func TestMain(m *testing.M) { os.Exit(programtest.Run(m)) }

// TestNeovim edits a copy of a shipped playbook in a genuine editor, which has the set-up of the docs.
func TestNeovim(t *testing.T) {
	conntest.SkipSlow(t, "builds the program")
	if _, err := exec.LookPath("nvim"); err != nil {
		conntest.Skip(t, "Neovim is not installed")
	}
	setUps := regexp.MustCompile("(?s)```lua\n(.*?)```").FindAllStringSubmatch(readFile(t, "../../../../../../docs/how-to/editors.md"), -1)
	if len(setUps) != 2 {
		t.Fatalf("the docs have %d set-ups, want one for new and one for old versions", len(setUps))
	}
	dir := writeFiles(t,
		"copy.hcl", readShipped(t, "replace-member.hcl"),
		"init.lua", "if vim.fn.has('nvim-0.11') == 1 then\n"+setUps[0][1]+"else\n"+setUps[1][1]+"end\n",
		"edit.lua", readFile(t, "testdata/neovim.lua"))
	if err := os.Symlink(programtest.Program(t), filepath.Join(dir, "etcdplay")); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	nvim := exec.CommandContext(ctx, "nvim", "--headless", "-n", "-i", "NONE", "-u", "init.lua", "-c", "luafile edit.lua")
	nvim.Dir, nvim.Env = dir, []string{"HOME=" + dir, "PATH=" + dir + ":" + os.Getenv("PATH"), "LANG=C.UTF-8"}
	out, err := nvim.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	const want = `marked: even_if_helthy
message: Unsupported argument: etcd_member_remove has no argument "even_if_helthy". Did you mean "even_if_healthy"?
jumped to: fragments/replace-member/order.hcl: adds_first
completed: id = (task.add.initial_cluster_state
done
`
	if got := readFile(t, filepath.Join(dir, "seen.txt")); got != want {
		t.Errorf("got\n%s\nwant\n%s\nNeovim printed:\n%s", got, want, out)
	}
}
