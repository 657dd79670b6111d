package store

import "time"

// SetPatience sets how long the place is given to recover from faults.
func SetPatience(r Reader, d time.Duration) {
	b := r.(*bucket)
	b.askFor, b.moveFor = d, d
}

// SetSilence sets how long a connection may transfer nothing.
func SetSilence(r Reader, d time.Duration) { r.(*bucket).silence = d }
