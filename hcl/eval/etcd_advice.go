package eval

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/advice"
)

// hostedMember is a surveyedMember with the name of its host.
type hostedMember struct {
	surveyedMember
	Host string `cty:"host"`
}

func adviseOnLearners(members []hostedMember) (commands []string) {
	for _, m := range members {
		switch {
		case m.Learner && m.Serves && m.Host != "":
			commands = append(commands, advice.Run("promote-member", "member="+m.Host))
		case m.Learner:
			commands = append(commands, advice.Run("remove-member", "id="+m.ID))
		}
	}
	return commands
}

// adviseExtraArgs says what makes settings outlast kubeadm upgrade. An empty value is a setting that was removed.
func adviseExtraArgs(settings map[string]string) string {
	var list, pairs, gone, steps []string
	for _, flag := range slices.Sorted(maps.Keys(settings)) {
		if value := settings[flag]; value == "" {
			gone = append(gone, flag)
		} else {
			list, pairs = append(list, fmt.Sprintf("{name: %s, value: '%s'}", flag, value)), append(pairs, fmt.Sprintf("%s: '%s'", flag, value))
		}
	}
	if list != nil {
		steps = append(steps, fmt.Sprintf("add extraArgs: [%s], or before apiVersion v1beta4 (kubeadm 1.31) extraArgs: {%s}", strings.Join(list, ", "), strings.Join(pairs, ", ")))
	}
	if gone != nil {
		steps = append(steps, "remove from extraArgs: "+strings.Join(gone, ", "))
	}
	if steps == nil {
		return ""
	}
	return "kubeadm upgrade regenerates the manifests from its own configuration. Run `kubectl -n kube-system edit configmap kubeadm-config`, and below etcd.local " +
		strings.Join(steps, " and ")
}
