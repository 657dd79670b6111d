package diagnose

// judgeTokens is for authentication that is off, or has etcd's default tokens.
func (j *judge) judgeTokens() {
	if j.LoginUnused {
		j.add(j.rateAuthOff(), "auth-off", wholeCluster, AuthOff{}).show(j.newRemedy(LosesNothing, "enable-auth"))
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

// rateAuthOff is Note if the credentials do not say that authentication should be on: they are only flags of this
// command, or those of the v2 API.
func (j *judge) rateAuthOff() Level {
	hasInventory := len(j.InventoryHosts) > 0 && j.Init == nil
	if !hasInventory || j.Client.API == 2 {
		return Note
	}
	return Warning
}
