package diagnose

// judgeTokens is for authentication that is off, or has etcd's default tokens.
func (j *judge) judgeTokens() {
	if j.LoginUnused {
		j.add(Note, "auth-off", wholeCluster, AuthOff{}).show(j.newRemedy(LosesNothing, "enable-auth"))
	}
	if len(j.OpenURLs) > 0 {
		j.add(Note, "open-to-network", wholeCluster, OpenToNetwork{j.OpenURLs})
	}
	if !j.SimpleTokens {
		return
	}
	f := j.add(Note, "simple-tokens", wholeCluster, SimpleTokens{})
	if !j.ManagedHost().IsObserved() {
		f.show(j.upkeep("enable-jwt", "key=jwt.key", "ttl=87600h"))
	}
}
