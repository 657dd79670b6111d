package diagnose

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
)

// This file has what is concluded from etcd's own words at its last exit. They count only where the host and the
// data show nothing. blame.go finds the settings that these words refer to.

// damageWords match what etcd says at its end if its data is damaged or not its own.
var damageWords = lazyregexp.New(`crc mismatch|cannot be repaired|tocommit\(\d+\) is out of range|invalid database|checksum error|` +
	`failed to recover v3 backend|page \d+ already freed|permanently removed|must be removed|Page expected to be|fatal error: fault|` +
	`cannot use none as id|failed to get all reachable pages|max entry size limit exceeded|illegal wireType|snapshot file doesn't exist`)

// missingSnapWords match what etcd up to 3.6 says if it has no raft snapshot, and a log that does not go back to index 0.
var missingSnapWords = lazyregexp.New(`wal: (file not found|slice bounds out of range)`)

// settingWords match what etcd says at its end if it refuses its settings.
var settingWords = lazyregexp.New(`verify(ing)? flags|flag provided but not defined|invalid value|conflicting environment variable|cannot assign requested address`)

// systemWords match errors of the operating system. etcd reports them in the same words as damage, but they say nothing
// about the data.
var systemWords = lazyregexp.New(`file too large|no space left on device|disk quota exceeded|read-only file system|input/output error|` +
	`permission denied|operation not (permitted|supported)|too many open files|cannot allocate memory|resource temporarily unavailable|` +
	`no locks available|stale (NFS )?file handle|device or resource busy|transport endpoint is not connected`)

func exitedOnData(h *facts.Host) bool { return damageWords.MatchString(h.Failure) }

func exitedOnDamage(h *facts.Host) bool {
	return exitedOnData(h) && !systemWords.MatchString(h.Failure)
}

func exitedOnMissingSnapshot(h *facts.Host) bool { return missingSnapWords.MatchString(h.Failure) }

func exitedOnSettings(h *facts.Host) bool { return settingWords.MatchString(h.Failure) }

// v2Words match what etcd 3.6 says at its end if it finds v2 data.
var v2Words = lazyregexp.New(`illegal v2store content|disallowed (custom content in v2store|v2 WAL)`)

func exitedOnV2Data(h *facts.Host) bool { return v2Words.MatchString(h.Failure) }

var bindWords = lazyregexp.New(`listen tcp[46]? (\S+): bind: cannot assign requested address`)

// findUnboundAddress returns the address that the kernel has refused to etcd as not its own; zero if there is none.
func findUnboundAddress(h *facts.Host) netip.Addr {
	found := bindWords.FindStringSubmatch(h.Failure)
	if found == nil {
		return netip.Addr{}
	}
	return facts.AddressOf("tcp://" + found[1])
}

func exitedOnTakenPort(h *facts.Host) bool {
	return strings.Contains(h.Failure, "address already in use")
}

// exitedOnThisWAL reports whether etcd has named the index at which the WAL still ends. It does so when the leader
// knows that the WAL has lost entries.
func exitedOnThisWAL(h *facts.Host) bool {
	return strings.Contains(h.Failure, fmt.Sprintf("lastIndex(%d)", h.Data.Index))
}

// suspectNeed returns what the last exit points to; "" if nothing. The cause may have been fixed since, so it counts
// only if another start fails.
func suspectNeed(h *facts.Host) Need {
	switch {
	case slices.Contains([]int{126, 127, 203}, h.ExitCode): // a shell, or systemd, could not run a binary
		return NeedProgram
	case exitedOnSettings(h):
		return NeedSettings
	}
	return ""
}
