package ssh

import (
	"bufio"
	"context"
	"crypto/rand"
	_ "embed"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/hostshell"
	"github.com/etcdplay/etcdplay/engine/prose"
)

var (
	//go:embed host.sh
	hostScript string
	//go:embed files.sh
	filesScript string
	//go:embed loop.sh
	loopScript string
)

// shell is a POSIX shell on the host that runs scripts one after the other, with the
// privileges of the connection. Each script takes one round trip, and sudo is needed
// only once. One goroutine uses it at a time.
type shell struct {
	isNew          bool // it was ready just now, and was not used yet
	process        *remoteProcess
	stdout, stderr answerReader
	closing        sync.Once
	readyWord      string // the word that it printed when it was ready
}

// answer is the result of a script.
type answer struct {
	status         int
	stdout, stderr []byte
	truncated      bool
}

// payload is data that a script reads from the connection: exactly size bytes.
type payload struct {
	content  io.Reader
	size     int64
	progress func(written int64) // may be nil
	compress *compressor         // nil to send it as it is
}

// chunkSize is the number of bytes that are written between two reports of progress.
const chunkSize = 256 << 10

// shellScript is the script that a shell runs when it starts. Comments and indentation
// are removed, so that the shells need not read them. The scripts therefore must not
// have a quoted text with a line that begins with a tab or with #.
var shellScript = sync.OnceValue(func() string {
	var b strings.Builder
	for line := range strings.Lines(hostshell.Sync + hostshell.Attributes + hostshell.Owner + hostScript + filesScript + loopScript) {
		if line = strings.TrimLeft(line, "\t"); !strings.HasPrefix(line, "#") && line != "\n" {
			b.WriteString(line)
		}
	}
	return b.String()
})

// newMark returns a random word: the end of an answer, or the ID of a ledger entry.
func newMark() string {
	b := make([]byte, 16)
	_, _ = rand.Read(b) // it never fails
	return hex.EncodeToString(b)
}

// openShell starts a shell on the host that runs scripts.
func (h *Host) openShell(ctx context.Context) (*shell, error) {
	return h.openShellWith(ctx, shellScript())
}

// openShellWith starts a shell that runs this script, which must print a newline,
// $READY and a word when it is ready. With sudo, it first tries without a password.
// If sudo requires one, the password goes to sudo's prompt, and nothing else is sent
// before sudo has accepted it.
func (h *Host) openShellWith(ctx context.Context, script string) (*shell, error) {
	mark := newMark()
	script = "READY=" + mark + "\n" + script
	switch {
	case h.config.Become != "sudo":
		return h.startShell(ctx, loginCommand(shellReading("", len(script))), script, mark, nil)
	case !h.sudoPassword.Load():
		s, err := h.startShell(ctx, loginCommand("sudo -n -- "+shellReading("", len(script))), script, mark, nil)
		refused, ok := errors.AsType[*sudoError](err)
		if !ok {
			return s, err
		}
		if h.config.BecomePassword == nil {
			return nil, refused
		}
	}
	s, err := h.startWithPassword(ctx, len(script))
	if err != nil {
		return nil, err
	}
	h.sudoPassword.Store(true)
	s.stdout.expectAnswer(mark, 4096)
	if _, err := s.process.stdin.Write([]byte(script)); err != nil {
		s.close()
		return nil, &connectionLostError{err}
	}
	return s, s.waitUntilReady(ctx)
}

// startShellOn is startShell with one transport.
func (h *Host) startShellOn(ctx context.Context, t transport, line, first, mark string, prompt *passwordPrompt) (*shell, error) {
	ctx, cancel := context.WithTimeout(ctx, h.config.ConnectTimeout+h.shellTimeout())
	defer cancel()
	st, err := t.startCommand(ctx, line)
	if err != nil {
		return nil, err
	}
	s := &shell{process: st}
	s.stdout.expectAnswer(mark, 4096)
	refused := make(chan error, 1)
	var errs io.Reader = st.stderr
	s.stderr.expectAnswer(newMark(), 4096) // this mark never comes: stderr is kept for an error message
	if prompt != nil {
		errs = &promptReader{Reader: st.stderr, prompt: []byte(prompt.text), sendAnswer: func() error { return prompt.send(st.stdin) }, refuse: func(err error) {
			refused <- err
			s.close()
		}}
	}
	go s.stdout.readFrom(st.stdout)
	go s.stderr.readFrom(errs)
	// In pieces, since the connection keeps a buffer for the largest one that was sent.
	for piece := range slices.Chunk([]byte(first), 4<<10) {
		if _, err := st.stdin.Write(piece); err != nil {
			break // the program has ended: waitUntilReady says why
		}
	}
	err = s.waitUntilReady(ctx)
	select {
	case why := <-refused:
		s.close()
		return nil, why
	default:
	}
	return s, err
}

// shellTimeout is how long a shell may take to start after the connection was made.
func (h *Host) shellTimeout() time.Duration {
	if h.config.BecomePassword != nil {
		return 2 * time.Minute // PAM may wait for a directory server, or for a person's approval
	}
	return h.config.ConnectTimeout
}

// waitUntilReady waits for the mark that says that the shell is ready.
func (s *shell) waitUntilReady(ctx context.Context) error {
	select {
	case <-s.stdout.done:
	case <-ctx.Done():
		s.close()
		return fmt.Errorf("%w: timed out starting a shell: %w", conn.ErrUnreachable, ctx.Err())
	}
	if _, word, _, complete := s.stdout.answer(); complete {
		s.readyWord, s.isNew = word, true
		return nil
	}
	select { // stderr may end a moment after stdout
	case <-s.stderr.done:
	case <-time.After(time.Second):
	}
	s.close()
	message := strings.TrimSpace(string(s.stderr.received()))
	if strings.Contains(message, sessionRefused) {
		return errNoSession
	}
	if sudoMessage.MatchString(message) {
		return &sudoError{message}
	}
	if message != "" {
		return fmt.Errorf("%w: cannot start a shell: %s", conn.ErrRefused, prose.LastLine(message))
	}
	return &connectionLostError{errors.New("the host closed it before a shell was ready")}
}

// run runs one script and removes doneEntries from the ledger afterwards. A
// *connectionLostError means that no answer came: the script may have run. After any
// error the shell cannot be used any more.
func (s *shell) run(ctx context.Context, script string, doneEntries []string, p *payload, limit int) (answer, error) {
	if s.isNew && script == ":" && len(doneEntries) == 0 {
		return answer{}, nil
	}
	mark := newMark()
	if p != nil {
		mark = "p" + mark // see loop.sh
	}
	s.stdout.expectAnswer(mark, limit)
	s.stderr.expectAnswer(mark, conn.MaxOutput+1)
	sent := make(chan error, 1)
	var content *contentError
	go func() { sent <- s.sendRequest(formatRequest(script, mark, doneEntries), p) }()
	for _, done := range []chan struct{}{s.stdout.done, s.stderr.done} {
	wait:
		for {
			select {
			case <-done:
				break wait
			case <-ctx.Done():
				s.close()
				return answer{stdout: s.stdout.received()}, ctx.Err()
			case err := <-sent:
				sent = nil
				switch {
				case errors.As(err, &content):
					s.process.stdin.Close() // so that the script fails
				case err != nil:
					s.close() // which ends stdout and stderr
				}
			}
		}
	}
	out, word, outTruncated, outComplete := s.stdout.answer()
	errs, _, errTruncated, errComplete := s.stderr.answer()
	if !outComplete || !errComplete {
		s.close()
		return answer{}, &connectionLostError{errNoAnswer}
	}
	status, err := strconv.Atoi(word)
	if err != nil {
		s.close()
		return answer{}, &connectionLostError{fmt.Errorf("the shell on the host answered with status %q", word)}
	}
	a := answer{status: status, stdout: out, stderr: errs, truncated: outTruncated || errTruncated}
	if content != nil {
		s.close()
		return a, content
	}
	return a, nil
}

// errNoAnswer says that a shell ended before it had answered.
var errNoAnswer = errors.New("no answer received")

// formatRequest returns a script in the form in which loop.sh reads it.
func formatRequest(script, mark string, doneEntries []string) string {
	lines := 0
	if len(script) < maxReadByLine {
		script = strings.TrimSuffix(script, "\n") + "\n"
		lines = strings.Count(script, "\n")
	}
	return fmt.Sprintf("%d %d %s %s\n%s", len(script), lines, mark, strings.Join(doneEntries, " "), script)
}

// maxReadByLine is the length from which it takes the host longer to read a script
// line by line, which shells do byte by byte, than to start head for it.
const maxReadByLine = 3000

// contentError says that the content of a payload could not be read or does not have
// its size, and that the script has failed for this.
type contentError struct{ err error }

func (e *contentError) Error() string { return e.err.Error() }
func (e *contentError) Unwrap() error { return e.err }

// sendRequest writes a request and its payload, which may be nil.
func (s *shell) sendRequest(text string, p *payload) error {
	if _, err := io.WriteString(s.process.stdin, text); err != nil || p == nil {
		return err
	}
	if p.compress == nil {
		return p.writeTo(s.process.stdin)
	}
	blocks := bufio.NewWriterSize(&blockWriter{to: s.process.stdin, with: p.compress}, blockSize)
	if err := p.writeTo(blocks); err != nil {
		return err
	}
	if err := blocks.Flush(); err != nil {
		return err
	}
	_ = s.process.stdin.Close() // if the script has ended already, its answer says why
	return nil
}

// writeTo writes the content. It writes the last bytes only if there are no more than expected.
func (p *payload) writeTo(w io.Writer) error {
	buf := make([]byte, min(chunkSize, p.size))
	for written := int64(0); written < p.size; {
		n, err := p.content.Read(buf[:min(int64(len(buf)), p.size-written)])
		if written+int64(n) == p.size && (err == nil || err == io.EOF) {
			if extra, _ := io.ReadFull(p.content, make([]byte, 1)); extra > 0 {
				return &contentError{fmt.Errorf("content has more than the expected %d bytes", p.size)}
			}
		}
		if n > 0 {
			if _, err := w.Write(buf[:n]); err != nil {
				return err
			}
			if written += int64(n); p.progress != nil {
				p.progress(written)
			}
		}
		switch {
		case err == io.EOF && written < p.size:
			return &contentError{fmt.Errorf("content has %d bytes, expected %d", written, p.size)}
		case err != nil && err != io.EOF:
			return &contentError{err}
		}
	}
	return nil
}

func (s *shell) close() {
	// An error means that it has ended already.
	s.closing.Do(func() { _ = s.process.close() })
}
