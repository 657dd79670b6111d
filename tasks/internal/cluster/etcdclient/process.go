package etcdclient

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/tasks/internal/cluster/heavy"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
)

// processReading is what tells one running etcd from another with the same IDs.
type processReading struct {
	term, index uint64 // of raft; neither goes down in a process
	// traits stay the same in a process unless somebody changes or restarts it: its member list, its start time and the
	// hash of its keys. A trait that could not be read is "".
	traits [3]string
}

// differsFrom reports whether the reading cannot be of the process that was read before and after it.
func (r processReading) differsFrom(before, after processReading) bool {
	if before.term != after.term { // a restart or an election explains any difference
		return false
	}
	if r.term != before.term || r.index < before.index || r.index > after.index {
		return true
	}
	for i, trait := range r.traits {
		isSteady := before.traits[i] != "" && before.traits[i] == after.traits[i]
		if isSteady && trait != "" && trait != before.traits[i] {
			return true
		}
	}
	return false
}

// areTwoProcesses reports whether two answers with the same IDs come from different processes. It reads the second
// endpoint between two readings of the first, so that the writes of clients do not look like a difference.
func (a *Cluster) areTwoProcesses(ctx context.Context, first, second listAnswer) bool {
	var readings []processReading
	for _, s := range []listAnswer{first, second, first} {
		r, err := a.readProcess(ctx, s)
		if err != nil {
			return describeList(first.response) != describeList(second.response) // the only evidence that is left
		}
		readings = append(readings, r)
	}
	return readings[1].differsFrom(readings[0], readings[2])
}

func describeList(r *clientv3.MemberListResponse) string { return fmt.Sprint(ListedFrom(r.Members)) }

const mostMetrics = 16 << 20

func (a *Cluster) readProcess(ctx context.Context, s listAnswer) (r processReading, err error) {
	ctx, cancel := context.WithTimeout(ctx, a.ReadTimeout)
	defer cancel()
	status, err := a.ReadStatus(ctx, s.endpoint)
	if err != nil {
		return r, err
	}
	if memberlist.HexID(status.Header.MemberId) != s.memberID() {
		return r, fmt.Errorf("another member answers at %s now", s.endpoint)
	}
	var members, hash string
	err = a.ReadFrom(ctx, s.endpoint, func(c *Client) error {
		list, err := c.MemberList(c.RequestCtx, clientv3.WithSerializable())
		if err != nil {
			return err
		}
		members = describeList(list)
		if sum, err := heavy.HashIfTiny(c.RequestCtx, c.ActiveConnection(), status.DbSize); err == nil { // it needs the role root
			hash = fmt.Sprint(sum)
		}
		return nil
	})
	return processReading{status.RaftTerm, status.RaftIndex, [...]string{members, a.readStartTime(ctx, s), hash}}, err
}

// readStartTime returns the start time in the member's metrics. It is "" if the endpoint has none, or those of a proxy
// or of another member.
func (a *Cluster) readStartTime(ctx context.Context, s listAnswer) string {
	response, err := a.Get(ctx, strings.TrimSuffix(s.endpoint, "/")+"/metrics")
	if err != nil {
		return ""
	}
	defer response.Body.Close()
	isOfMember := false
	for lines := bufio.NewScanner(io.LimitReader(response.Body, mostMetrics)); lines.Scan(); { // they are sorted by name
		isOfMember = isOfMember || strings.HasPrefix(lines.Text(), `etcd_server_id{server_id="`+s.memberID()+`"}`)
		if start, ok := strings.CutPrefix(lines.Text(), "process_start_time_seconds "); ok && isOfMember && lines.Err() == nil {
			return start
		}
	}
	return ""
}
