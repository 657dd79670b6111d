package etcdunit

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/unitfiles"
)

// systemctl cannot enable a generated unit, and calls it "generated" whether a boot starts it or not. Quadlet enables
// a unit itself if its .container file has a section [Install].

const quadletInstall = "[Install]\nWantedBy=multi-user.target\n"

// findUnwantedQuadlet returns the .container file of a unit that nothing starts; "" for any other unit.
func findUnwantedQuadlet(ctx context.Context, r conn.Reader, u conn.Unit) (containerFile string, err error) {
	if !unitfiles.IsGenerated(u.FragmentPath) {
		return "", nil
	}
	text, err := r.ReadFile(ctx, u.FragmentPath)
	if errors.Is(err, fs.ErrNotExist) { // a reload is writing it
		return "", nil
	}
	if err != nil {
		return "", fmt.Errorf("%s: %w", u.FragmentPath, err)
	}
	containerFile = unitfiles.FindQuadletSource(u.FragmentPath, string(text))
	if containerFile == "" || unitfiles.IsInstalled(string(text)) {
		return "", nil
	}
	// Another unit may start it, such as that of its pod.
	argv := []string{"systemctl", "show", "--value", "--property=WantedBy,RequiredBy,UpheldBy", "--", u.Name}
	wanting, err := r.Query(ctx, conn.Command{Argv: argv, Unaffected: true})
	if err != nil || strings.TrimSpace(string(wanting.Stdout)) != "" {
		return "", err
	}
	return containerFile, nil
}

// enableQuadlet lets each boot start a unit of Quadlet. isQuadlet is false for any other unit, which stays as it is.
func (n unitRunner) enableQuadlet(ctx context.Context, h conn.Host) (isQuadlet bool, err error) {
	if err := n.Reload(ctx, h); err != nil { // the files of a masked unit are written without one
		return false, err
	}
	c, err := n.Edit(ctx, h, "")
	if err != nil || c.quadlet == nil {
		return false, err
	}
	file := c.quadlet.containerFile
	if unitfiles.IsInstalled(c.text(ctx, c.UnitFile())) {
		return true, nil
	}
	byHand := fmt.Errorf("%s is generated from %s, which cannot be edited to start it at boot; add WantedBy=multi-user.target to its section [Install] by hand", n, file)
	if c.isPackaged(ctx, file) {
		return true, byHand
	}
	edits := map[string]string{file: c.wholeLines(ctx, file) + "\n" + quadletInstall}
	if _, err := c.regenerate(ctx, edits); err != nil {
		return true, err
	}
	if !unitfiles.IsInstalled(edits[c.UnitFile()]) {
		return true, byHand
	}
	info, err := h.Stat(ctx, file)
	if err != nil {
		return true, err
	}
	if err := n.Write(ctx, h, file, edits[file], conn.Attr{Mode: info.Mode.Perm(), Owner: info.Owner, Group: info.Group}); err != nil {
		return true, err
	}
	return true, n.Reload(ctx, h)
}
