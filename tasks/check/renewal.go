package check

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/etcd"
)

// sources is the sentence for a renewal whose certificates have to come from somewhere.
const sources = " Pass the CA's certificate and key, or else a signing command (sign_command) or a directory with new certificates (certificates)."

// offerRenewal completes a finding on certificates that new ones would end. It comes after the finding has got its need.
func (j *judge) offerRenewal(f *Finding) {
	manager := j.manager().Name
	if manager != "" && manager != "kubeadm" {
		f.Cure = "Restart " + manager + " on one server at a time: at startup, it renews the certificates that expire soon."
		return
	}
	if j.hasExpiredAuthority() {
		f.Cure = "Rotate the CA, which also renews the certificates."
		return
	}
	j.offerResume(f)
	vars, isComplete := slices.Clone(j.RenewalVars), len(j.RenewalVars) > 0 || manager != ""
	if !isComplete {
		vars = []string{"ca_file=CA_FILE", "ca_key_file=CA_KEY_FILE"}
		// The sentences are the same for all findings.
		if !j.hasNamedSources && len(f.Remedies) == 0 {
			j.hasNamedSources = true
			f.Cure += sources
			if f.Need != "" {
				f.Cure += " The command repair accepts the same --var flags, and continues until the cluster is healthy."
			}
		}
	}
	vars = append(vars, "if_expires_within=720h") // expiryWarning
	if read := lists.Filter(j.Hosts, func(h HostFacts) bool { return h.Why == "" }); len(read) > 0 && len(read) < len(j.Hosts) {
		vars = append(vars, "hosts="+listHosts(lists.Map(read, func(h HostFacts) string { return h.Host })))
	}
	renew := j.newRemedy("Nothing is lost, and the old files are kept.", "renew-certificates", vars...)
	renew.Manual = !isComplete || f.Need == ""
	j.offerInPrint(f, renew)
}

// offerRotation completes the finding on an authority. A person chooses the new one, since all clients need it.
func (j *judge) offerRotation(f *Finding) {
	j.offerResume(f)
	vars := []string{"ca_file=NEW_CA_FILE", "ca_key_file=NEW_CA_KEY_FILE"}
	if f.Need != "" { // no client can connect anyway
		vars = append(vars, "at_once=true")
	}
	j.offerInPrint(f, j.upkeep("rotate-ca", vars...))
}

// offerResume offers to continue an open run that was changing certificates. It has their source.
func (j *judge) offerResume(f *Finding) {
	for _, run := range j.Runs {
		if run.Open && f.Need != "" && slices.Contains([]string{"renew-certificates", "rotate-ca"}, run.Playbook) {
			j.offerInPrint(f, j.continueRun(run)[0])
		}
	}
}

// offerInPrint is offer, and prints the first remedy also if a person has to complete it.
func (j *judge) offerInPrint(f *Finding, r Remedy) {
	if f.offer(r); len(f.Commands) == 0 {
		f.Commands = j.afterInit(r.Command)
	}
}

func (j *judge) hasExpiredAuthority() bool {
	all := lists.FlatMap(j.shown(), func(by shownBy) []etcd.Certificate { return by.certificates })
	return slices.ContainsFunc(all, func(c etcd.Certificate) bool { return !c.AuthorityUntil.IsZero() && c.AuthorityUntil.Before(j.Now) })
}
