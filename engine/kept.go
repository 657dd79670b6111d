package engine

import (
	"io"
	"sync"
)

// Kept holds connections and readings for later tasks, until the command ends. It only saves time: a task that misses a
// reading reads again. What a later task relies on is a Decision. The zero Kept is ready for use by several
// goroutines; a nil one keeps nothing.
type Kept struct {
	// Command holds what outlasts this Kept, for a command of several runs such as repair. It is nil if this Kept is
	// that of the whole command. It gets only findings, and nothing that must be closed.
	Command *Kept

	mu     sync.Mutex
	things map[string]io.Closer
}

// Get returns the thing kept under that name, and calls make if there is none. If kept
// is false, the caller has to close it.
func (k *Kept) Get(name string, make func() io.Closer) (thing io.Closer, kept bool) {
	if k == nil || isForgotten(name) {
		return make(), false
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.things == nil {
		k.things = map[string]io.Closer{}
	}
	if k.things[name] == nil {
		k.things[name] = make()
	}
	return k.things[name], true
}

// Close closes everything that is kept, also what a thing keeps while it is being closed.
func (k *Kept) Close() {
	for things := k.takeAll(); len(things) > 0; things = k.takeAll() {
		for _, thing := range things {
			_ = thing.Close() // it is no longer needed
		}
	}
}

func (k *Kept) takeAll() (things map[string]io.Closer) {
	k.mu.Lock()
	defer k.mu.Unlock()
	things, k.things = k.things, nil
	return things
}
