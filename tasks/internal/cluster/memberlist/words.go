package memberlist

import (
	"fmt"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
)

// DescribeQuorum is "members 3 -> 4, quorum 2 -> 3", for a change in the number of
// voters.
func DescribeQuorum(before, after int) string {
	return fmt.Sprintf("members %d -> %d, quorum %d -> %d", before, after, world.Quorum(before), world.Quorum(after))
}

// DescribeMembers is "3 members: a, b, c (learner)".
func DescribeMembers(members []world.Member) string {
	return Count(len(members), "member") + ": " + strings.Join(Labels(members), ", ")
}

// Labels is the members as texts name them, learners marked.
func Labels(members []world.Member) []string {
	return lists.Map(members, func(m world.Member) string {
		if m.Learner {
			return m.Label() + " (learner)"
		}
		return m.Label()
	})
}

// Count is "1 member" or "2 members".
func Count(n int, singular string) string { return prose.Count(n, singular) }

// clientOptions is what etcdctl needs to be let in. It asks for the password itself.
func clientOptions(c engine.Cluster) string {
	var options []string
	files := c.TLS.Files()
	for _, o := range [][2]string{
		{"cacert", files.CAFile}, {"cert", files.CertFile}, {"key", files.KeyFile}, {"user", c.Auth.Username},
	} {
		if o[1] == "" {
			continue
		}
		options = append(options, "--"+o[0]+"="+advice.Shell(o[1]))
	}
	return strings.Join(options, " ")
}
