package inspect

import (
	"context"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

var maskedBy = lazyregexp.New(`Written by run (\S+) of etcdplay`)

// MaskedBy returns the run of this program that has masked the unit; "" if none has.
func MaskedBy(ctx context.Context, r conn.Reader, u conn.Unit) (run string, err error) {
	file := etcdunit.FindMask(u)
	if file == "" {
		return "", nil
	}
	text, err := r.ReadFile(ctx, file)
	if found := maskedBy.FindSubmatch(text); found != nil {
		return string(found[1]), nil
	}
	return "", err
}
