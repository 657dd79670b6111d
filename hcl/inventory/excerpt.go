package inventory

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/syntax"
)

// Excerpt returns the text of the main file without other clusters than this one, and without their
// members. The inventory need not have the cluster. The result is nil if there is no main file.
func (inv *Inventory) Excerpt(cluster string) []byte {
	if inv.main == nil {
		return nil
	}
	if !inv.hasOthers(cluster) {
		return inv.main.Source
	}
	blocks := slices.Concat(inv.blocksOf[""], inv.blocksOf[cluster])
	slices.SortFunc(blocks, func(a, b *hclsyntax.Block) int { return a.TypeRange.Start.Byte - b.TypeRange.Start.Byte })
	var text bytes.Buffer
	groups := inv.Groups // in the order of their blocks
	for _, b := range blocks {
		if b.Type == "group" {
			g := groups[0]
			groups = groups[1:]
			kept := slices.DeleteFunc(slices.Clone(g.Hosts), func(h string) bool { return inv.ownerOf[h] != "" && inv.ownerOf[h] != cluster })
			if len(kept) < len(g.Hosts) {
				if len(kept) > 0 {
					fmt.Fprintf(&text, "group %s {\n  hosts = %s\n}\n\n", diag.Quote(g.Name), quoteList(kept))
				}
				continue
			}
		}
		text.Write(b.Range().SliceBytes(inv.main.Source))
		text.WriteString("\n\n")
	}
	return text.Bytes()
}

func (inv *Inventory) hasOthers(cluster string) bool {
	return len(inv.Clusters) > 1 || len(inv.Clusters) == 1 && inv.Clusters[0].Name != cluster
}

// DigestOf returns a digest of what the inventory says about a cluster. It does not depend on other
// clusters and their members.
func (inv *Inventory) DigestOf(cluster string) string {
	if !inv.hasOthers(cluster) {
		return inv.Digest
	}
	main, found := syntax.Parse(inv.main.Name, inv.Excerpt(cluster))
	if found.HasErrors() {
		return inv.Digest // the blank lines have made it too large
	}
	return digestFiles(main, inv.own)
}

// indexBlocks sorts the blocks of the main file by the cluster that alone needs them.
func (inv *Inventory) indexBlocks(backups []*backup) {
	inv.ownerOf, inv.blocksOf = map[string]string{}, map[string][]*hclsyntax.Block{}
	for name, cluster := range inv.memberOf {
		if !slices.ContainsFunc(backups, func(b *backup) bool { return b.Host == name }) {
			inv.ownerOf[name] = cluster
		}
	}
	for _, b := range inv.main.Body.Blocks {
		owner := ""
		switch b.Type {
		case "cluster":
			owner = b.Labels[0]
		case "host":
			owner = inv.ownerOf[b.Labels[0]]
		}
		inv.blocksOf[owner] = append(inv.blocksOf[owner], b)
	}
}
