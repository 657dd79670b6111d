package history

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine/lists"
)

// Contact is what is learnt about a machine by connecting to it. Unknown fields are zero.
type Contact struct {
	Host    string `json:"host,omitempty"`    // in the inventory; "" for a jump host
	Address string `json:"address,omitempty"` // host:port by which its key is known
	Key     string `json:"key,omitempty"`     // of the host, "ssh-ed25519 SHA256:…"
	Epoch   uint64 `json:"epoch,omitempty"`   // counts the processes that took the host over; this one's number
}

// ContactsLine is on disk before anything is changed on the machines it names.
type ContactsLine struct {
	T        string    `json:"t"` // "contacts"
	Contacts []Contact `json:"contacts"`
	At       time.Time `json:"at"`
}

// addContacts adds what a line says to what is known of the machines, by host.
func (f *State) addContacts(l ContactsLine) {
	for _, c := range l.Contacts {
		name := cmp.Or(c.Host, c.Address)
		known := f.Contacts[name]
		known.Host, known.Address, known.Key = c.Host, cmp.Or(c.Address, known.Address), cmp.Or(c.Key, known.Key)
		known.Epoch = max(c.Epoch, known.Epoch)
		f.Contacts[name] = known
	}
}

// sortedValues returns the values of m in the order of their keys.
func sortedValues[V any](m map[string]V) []V {
	return lists.Map(slices.Sorted(maps.Keys(m)), func(name string) V { return m[name] })
}
