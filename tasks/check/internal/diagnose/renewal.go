package diagnose

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/trust"
)

// offerRenewal completes a finding on certificates that new ones would end. It comes after the finding has got its need.
func (j *judge) offerRenewal(f *Finding) {
	manager := j.Manager().Name
	if manager != "" && manager != "kubeadm" {
		f.advise(RenewByManager)
		return
	}
	presented := lists.FlatMap(j.ListPresented(), func(p facts.Presented) []trust.Certificate { return p.Certificates })
	if slices.ContainsFunc(presented, j.hasExpiredCA) {
		f.advise(RenewByRotation)
		return
	}
	j.offerResume(f)
	vars := slices.Clone(j.RenewalVars)
	stated := j.Client.Certificates
	canSign := stated != nil && stated.Directory == "" // a directory may still have the expired files
	hasSource := len(vars) > 0 || manager != "" || canSign
	if !hasSource {
		vars = []string{"ca_file=CA_FILE", "ca_key_file=CA_KEY_FILE"}
		wasAskedFor := slices.ContainsFunc(j.Findings, func(other *Finding) bool { return other.Cure.Kind == RenewWithSource })
		if !wasAskedFor && len(f.Remedies) == 0 {
			f.advise(RenewWithSource)
		}
	}
	vars = append(vars, "if_expires_within=720h") // expiryWarning
	read := j.hostsThat((*facts.Host).WasRead)
	if len(read) > 0 && len(read) < len(j.Hosts) {
		vars = append(vars, "hosts="+listHosts(read))
	}
	renew := j.newRemedy(RenewsFiles, "renew-certificates", vars...)
	renew.Manual = !hasSource || f.Need == ""
	f.offerAndShow(renew)
}

// offerRotation completes the finding on an authority. A person chooses the new one, since all clients need it.
func (j *judge) offerRotation(f *Finding) {
	j.offerResume(f)
	vars := []string{"ca_file=NEW_CA_FILE", "ca_key_file=NEW_CA_KEY_FILE"}
	if f.Need != "" { // no client can connect anyway
		vars = append(vars, "at_once=true")
	}
	f.offerAndShow(j.upkeep("rotate-ca", vars...))
}

// offerResume offers to continue an open run that was changing certificates. It has their source.
func (j *judge) offerResume(f *Finding) {
	for _, run := range j.Runs {
		if run.Open && f.Need != "" && slices.Contains([]string{"renew-certificates", "rotate-ca"}, run.Playbook) {
			f.offerAndShow(j.continueRun(run)[0])
		}
	}
}

// offerAndShow is offer, and prints the first remedy also if a person has to complete it.
func (f *Finding) offerAndShow(r Remedy) {
	f.offer(r)
	if len(f.Shown) == 0 {
		f.show(r)
	}
}
