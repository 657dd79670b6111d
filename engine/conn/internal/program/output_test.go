package program

import (
	"testing"
	"time"
)

// TestOutputIsLate: what a program has written counts, however late this process gets to read it.
func TestOutputIsLate(t *testing.T) {
	o, err := newOutput()
	if err != nil {
		t.Fatal(err)
	}
	defer o.close()
	if _, err := o.write.WriteString("the end"); err != nil {
		t.Fatal(err)
	}
	o.stopAt(time.Now().Add(-time.Second))
	if o.collect(); string(o.buf) != "the end" {
		t.Errorf("got %q, want all of it", o.buf)
	}
}
