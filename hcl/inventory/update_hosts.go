package inventory

import (
	"strings"

	"github.com/etcdplay/etcdplay/hcl/diag"
)

// addHosts returns the arguments of the host blocks that the inventory lacks. Each host begins with its address.
func (inv *Inventory) addHosts(f Facts) (found []Correction) {
	for _, h := range f.NewHosts {
		if inv.hostNamed[h.Name] != nil {
			continue
		}
		found = append(found, Correction{Host: h.Name, Name: "address", Values: []string{h.Address}, addsHost: true})
		if h.Member.Name != h.Name {
			found = append(found, Correction{Host: h.Name, Name: "name", Values: []string{h.Member.Name}, isMissing: true})
		}
		found = append(found,
			Correction{Host: h.Name, Name: "peer_urls", Values: h.Member.PeerURLs, IsList: true, isMissing: true},
			Correction{Host: h.Name, Name: "client_urls", Values: h.Member.ClientURLs, IsList: true, isMissing: true})
	}
	return found
}

// appendHost adds a host block with its address at the end of the file.
func (e *editor) appendHost(c Correction) {
	lineEnd := e.lineEnd()
	if !strings.HasSuffix(e.text, "\n") {
		e.text += lineEnd
	}
	e.text += strings.Join([]string{"", "host " + diag.Quote(c.Host) + " {", "  " + c.String(), "}", ""}, lineEnd)
}
