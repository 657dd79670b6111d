package configure

import (
	"context"
	"fmt"
	"path"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/nextstart"
)

// dataDropin is the name of the drop-in that the argument data_dropin has the text of.
const dataDropin = "30-etcdplay-data.conf"

func (a args) checkDataDir() error {
	if a.DataDir != nil && a.Member != nil {
		return &engine.ArgError{Arg: "data_dir", Text: "A member is configured with the data directory of its host. Remove data_dir, or remove member."}
	}
	if a.DataDropin != nil && a.DataDir == nil {
		return &engine.ArgError{Arg: "data_dir", Text: "this argument is needed with data_dropin."}
	}
	return nil
}

// setDataDir points the member to the directory to which its data was moved. It returns the flags whose values differed.
func (a args) setDataDir(ctx context.Context, l engine.Look, c *etcdunit.Configuration) (changed []string, err error) {
	if a.DataDir == nil {
		return nil, nil
	}
	dir := *a.DataDir
	if nextstart.LacksData(ctx, l.Host, dir) {
		return nil, fmt.Errorf("%s does not have the member's data; to move the data there, use %s", dir, advice.Run("move-data", "to="+dir))
	}
	before, _ := c.Start().DataDir()
	wanted := []setting{{"data-dir", dir}}
	if wal, _ := c.Value("wal-dir"); path.Clean(wal) == rawformat.DefaultDirs(before.Value).WAL { // the default, written out
		wanted = append(wanted, setting{"wal-dir", rawformat.DefaultDirs(dir).WAL})
	}
	for _, s := range wanted {
		if have, _ := c.Value(s.flag); have == s.value {
			continue
		}
		if err := c.Set(ctx, s.flag, s.value); err != nil {
			return nil, err
		}
		changed = append(changed, s.flag)
	}
	if a.DataDropin != nil {
		err = c.Put(ctx, "/etc/systemd/system/"+a.unit(l.Cluster)+".d/"+dataDropin, *a.DataDropin, etcdunit.Dropin)
	}
	return changed, err
}
