package control

import (
	"bytes"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
)

// followOutput returns a conn.Command.Progress that shows the stream that has a new line; nil if show is nil.
func followOutput(show func(output []byte)) func(stdout, stderr []byte) {
	if show == nil {
		return nil
	}
	var shown conn.Result
	return func(stdout, stderr []byte) {
		now := wholeLines(conn.Result{Stdout: stdout, Stderr: stderr})
		switch {
		case len(now.Stdout) > len(shown.Stdout):
			show(now.Stdout)
		case len(now.Stderr) > len(shown.Stderr):
			show(now.Stderr)
		}
		shown = now
	}
}

// wholeLines returns the output of an unfinished program without its unfinished lines. Half of a secret would not be
// recognized, and so not be masked.
func wholeLines(r conn.Result) conn.Result {
	for _, stream := range []*[]byte{&r.Stdout, &r.Stderr} {
		if len(*stream) < conn.MaxOutput { // else the engine drops the last line, and says that the rest is missing
			*stream = (*stream)[:bytes.LastIndexAny(*stream, "\r\n")+1]
		}
	}
	return r
}

// withOutputSoFar attaches to an error what an unfinished program has written. That is only shown: its names are not
// those of results, so later tasks get neither a part of the output nor an exit code.
func (a execArgs) withOutputSoFar(err error, res conn.Result) error {
	if a.Sensitive {
		return err
	}
	res = wholeLines(res)
	return engine.WithAnswer(err, struct {
		Stdout string `play:"stdout_so_far"`
		Stderr string `play:"stderr_so_far"`
	}{strings.ToValidUTF8(string(res.Stdout), "\uFFFD"), strings.ToValidUTF8(string(res.Stderr), "\uFFFD")})
}
