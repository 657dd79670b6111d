package runs

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// Contact is what is learnt about a machine by connecting to it. Unknown fields are zero.
type Contact struct {
	Host    string `json:"host,omitempty"`    // in the inventory; "" for a jump host
	Address string `json:"address,omitempty"` // host:port by which its key is known
	Key     string `json:"key,omitempty"`     // of the host, "ssh-ed25519 SHA256:…"
	Epoch   uint64 `json:"epoch,omitempty"`   // counts the processes that took the host over; this one's number
}

// contactsLine is on disk before anything is changed on the machines it names.
type contactsLine struct {
	T        string    `json:"t"` // "contacts"
	Contacts []Contact `json:"contacts"`
	At       time.Time `json:"at"`
}

// addContacts adds what a line says to what is known of the machines, by host.
func (f *journalState) addContacts(l contactsLine) {
	for _, c := range l.Contacts {
		name := cmp.Or(c.Host, c.Address)
		known := f.contacts[name]
		known.Host, known.Address, known.Key = c.Host, cmp.Or(c.Address, known.Address), cmp.Or(c.Key, known.Key)
		known.Epoch = max(c.Epoch, known.Epoch)
		f.contacts[name] = known
	}
}

// allContacts is the machines of the run in the order of their names.
func (f *journalState) allContacts() []Contact {
	return sortedValues(f.contacts)
}

// recordContacts records what was learnt about machines since its last call. It refuses a
// host whose key differs from the one that an earlier process of this run saw, whatever
// known_hosts says.
func (r *runner) recordContacts() error {
	if r.env.Contacts == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	learnt := r.env.Contacts()
	if len(learnt) == 0 {
		return nil
	}
	for _, c := range learnt {
		before := r.past.contacts[cmp.Or(c.Host, c.Address)]
		if before.Key != "" && c.Key != "" && c.Address == before.Address && c.Key != before.Key {
			return fmt.Errorf("%w: the host key of %s has changed during this run: it is %s and was %s; another machine may have its address",
				conn.ErrRefused, c.Address, c.Key, before.Key)
		}
	}
	l := contactsLine{T: "contacts", Contacts: slices.Clone(learnt), At: r.env.now()}
	if err := r.recordLocked(l); err != nil {
		return err
	}
	r.past.addContacts(l)
	return nil
}
