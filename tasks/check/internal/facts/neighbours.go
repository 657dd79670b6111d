package facts

// Neighbours is the members of other clusters that have their own peer URLs on a host.
type Neighbours struct {
	Names []string // each with its unit and the ID of its cluster, as far as these are known
	Dirs  []string // with their data
	// Mistake says which of the inventory's values belongs to one of them, and Cure what to do; "" if none does.
	Mistake, Cure string
}
