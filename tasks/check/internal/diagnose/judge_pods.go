package diagnose

// judgePods is for the manifests of kubeadm. One that is parked, of a member that is down, is in the finding
// on that member.
func (j *judge) judgePods() {
	for _, h := range j.Hosts {
		if len(h.Pod.Rivals) > 0 {
			j.addOn(Warning, "second-manifest", h, SecondManifest{}).require(NeedSettings, h.Name)
		}
		isParked := h.Pod.File != "" && (h.Pod.Parked || h.Pod.ParkedServer != "")
		keepsServing := j.ServingOn(h.Name) != nil && h.State != "deactivating"
		if !isParked || !keepsServing {
			continue
		}
		f := j.addOn(Warning, "manifest-parked", h, ManifestParked{})
		if run := j.findHolder(h); run != nil {
			f.Cure = Cure{Kind: ResumeParking, RunID: run.ID}
			f.offer(j.continueRun(*run)...)
		} else {
			f.offer(j.startMembers(h.Name))
		}
	}
}

// judgeBootstrappingPods is only a note: kubeadm writes such manifests for the first node, and at each upgrade for all.
func (j *judge) judgeBootstrappingPods() {
	hosts := j.hostsThat(j.wouldBootstrap)
	if len(hosts) == 0 || !j.HasQuorum() {
		return
	}
	vars := []string{"set=initial-cluster-state=existing"}
	if len(hosts) < len(j.Hosts) {
		vars = append(vars, "members="+listHosts(hosts))
	}
	j.addShared(Note, "initial-cluster-state-new", hosts, PodsWouldBootstrap{}).offer(j.upkeep("configure", vars...))
}
