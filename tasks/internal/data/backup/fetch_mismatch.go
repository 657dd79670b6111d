package backup

import (
	"errors"
	"fmt"

	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
)

// hashMismatch is the error for a built snapshot whose keys do not have a recorded HashKV. Either may come from a
// corrupt member, and nothing shows which. Corruption is a main reason to restore, so the operator decides.
type hashMismatch struct {
	way      route
	base     segment.Base
	revision int64  // of the first hash that differs
	verified Moment // of the last one that matches; zero if none does
}

func (m *hashMismatch) Error() string {
	return fmt.Sprintf("at revision %d, backup %s and its segments do not have the HashKV that the cluster reported", m.revision, m.base.Name)
}

// findBestMismatch returns the failed build that is verified furthest; nil if none has failed only for a hash.
func findBestMismatch(failures []error) (best *hashMismatch) {
	for _, err := range failures {
		m, ok := errors.AsType[*hashMismatch](err)
		if ok && (best == nil || m.verified.Revision > best.verified.Revision) {
			best = m
		}
	}
	return best
}

// describeMismatch returns the warning, which offers the last verified moment.
func (h holdings) describeMismatch(m *hashMismatch) string {
	text := m.Error() + ". A corrupt member may have reported a wrong hash, or values in this snapshot may be wrong"
	if m.verified.Revision < m.base.Revision {
		return text + ". No moment after that backup is verified, but the backup can be restored by its name"
	}
	return text + ". The last verified moment is " + h.offer(edge{m.verified, m.base.Name})
}
