package ssh

import (
	"bytes"
	"io"
	"sync"
)

// answerReader reads stdout or stderr of a shell and cuts answers out of it. An answer
// ends with a line that consists of a mark and a status. The mark is random and only
// the shell knows it, so the output of a program cannot contain it.
type answerReader struct {
	mu        sync.Mutex
	mark      []byte // with a newline before it and a space after it; nil while no answer is expected
	limit     int    // number of bytes of the answer to keep
	data      []byte
	truncated bool          // the answer was longer than limit
	pending   []byte        // the newest bytes, which may contain the mark
	status    string        // the text after the mark
	complete  bool          // the mark was read
	done      chan struct{} // closed when the answer is complete or the stream has ended
	err       error         // why the stream ended
	sink      io.Writer     // gets the answer instead of data, if not nil
	rest      io.Writer     // gets everything after the answer, if not nil
}

// expectAnswer prepares for an answer that ends with the mark.
func (r *answerReader) expectAnswer(mark string, limit int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mark, r.limit, r.rest = []byte("\n"+mark+" "), limit, nil
	r.data, r.pending, r.truncated, r.complete = nil, nil, false, false
	r.done = make(chan struct{})
	if r.err != nil {
		r.mark = nil
		close(r.done)
	}
}

// passAnswerTo makes sink get the answers from now on; nil ends that, and waits for a write that is under way.
func (r *answerReader) passAnswerTo(sink io.Writer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sink = sink
}

// passRestTo passes everything that is read from now on to rest.
func (r *answerReader) passRestTo(rest io.Writer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.rest = rest
	if p, ok := rest.(*io.PipeWriter); ok && r.err != nil {
		p.CloseWithError(r.err)
	}
}

// readFrom reads the stream until it ends. Its buffer is small until there is much to
// read: there can be many hosts, and most of their shells are idle.
func (r *answerReader) readFrom(stream io.Reader) {
	buf := make([]byte, 1<<10)
	for {
		n, err := stream.Read(buf)
		if n == len(buf) && n < 32<<10 {
			r.takeBytes(buf)
			buf, n = make([]byte, 2*n), 0
		}
		if n > 0 {
			r.takeBytes(buf[:n])
		}
		if err != nil {
			r.endStream(err)
			return
		}
	}
}

func (r *answerReader) endStream(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.err = err
	if r.mark != nil {
		r.mark = nil
		close(r.done)
	}
	if p, ok := r.rest.(*io.PipeWriter); ok {
		p.CloseWithError(err)
	}
}

// takeBytes handles bytes of the stream: they belong to the expected answer, or else
// to rest.
func (r *answerReader) takeBytes(p []byte) {
	r.mu.Lock()
	if r.mark == nil {
		rest := r.rest
		r.mu.Unlock()
		if rest != nil {
			_, _ = rest.Write(p) // after an error its reader closes the shell
		}
		return
	}
	defer r.mu.Unlock()
	r.pending = append(r.pending, p...)
	at := bytes.Index(r.pending, r.mark)
	if at < 0 {
		if sure := len(r.pending) - len(r.mark); sure > 0 {
			r.keepBytes(r.pending[:sure])
			r.pending = append(r.pending[:0], r.pending[sure:]...)
		}
		return
	}
	line, after, complete := bytes.Cut(r.pending[at+len(r.mark):], []byte("\n"))
	if !complete {
		return
	}
	r.keepBytes(r.pending[:at])
	r.status = string(line)
	r.mark, r.pending, r.complete = nil, nil, true
	close(r.done)
	if r.rest != nil && len(after) > 0 {
		rest, data := r.rest, bytes.Clone(after)
		r.mu.Unlock()
		_, _ = rest.Write(data)
		r.mu.Lock()
	}
}

// keepBytes adds bytes to the answer, up to its limit.
func (r *answerReader) keepBytes(p []byte) {
	if r.sink != nil {
		if _, err := r.sink.Write(p); err != nil {
			r.sink, r.truncated = io.Discard, true
		}
		return
	}
	n := min(len(p), r.limit-len(r.data))
	r.data = append(r.data, p[:n]...)
	r.truncated = r.truncated || n < len(p)
}

// answer returns the answer and the status after the mark. It is not complete if the
// stream ended before the mark.
func (r *answerReader) answer() (data []byte, status string, truncated, complete bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.data, r.status, r.truncated, r.complete
}

// received returns what was read so far, for an error message.
func (r *answerReader) received() []byte {
	r.mu.Lock()
	defer r.mu.Unlock()
	return append(bytes.Clone(r.data), r.pending...)
}
