package inventory

import (
	"maps"
	"slices"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/secret"
	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/syntax"
)

var userInURL = lazyregexp.New(`://[^/]*@`)

// maskMirror returns a URL of an install block without its credentials.
func maskMirror(url string) string {
	return secret.Mask(userInURL.ReplaceAllString(url, "://"+secret.Masked+"@"))
}

// maskedValues are the texts that replace the values of some arguments.
type maskedValues map[*hclsyntax.Attribute]string

// WithoutMirrorSecrets returns, by path, those files of the inventory that have credentials for an install block, with
// the credentials removed. A local that anything else uses keeps its value. ReachedAs puts the credentials back.
func (inv *Inventory) WithoutMirrorSecrets() map[string][]byte {
	files := lists.Without([]*syntax.File{inv.main, inv.own}, nil)
	masked := maskedValues{}
	locals := hclsyntax.Attributes{}
	for _, b := range lists.FlatMap(files, func(f *syntax.File) []*hclsyntax.Block { return f.Body.Blocks }) {
		switch b.Type {
		case "locals":
			maps.Copy(locals, b.Body.Attributes)
		case "cluster":
			masked.addMirror(b, inv.clusters[b.Labels[0]].stated.Install)
		}
	}
	if len(masked) == 0 {
		return nil
	}
	masked.addLocals(locals, files)
	texts := map[string][]byte{}
	for _, f := range files {
		text := f.Source
		arguments := lists.Filter(slices.Collect(maps.Keys(masked)), func(a *hclsyntax.Attribute) bool { return a.SrcRange.Filename == f.Name })
		slices.SortFunc(arguments, func(a, b *hclsyntax.Attribute) int { return a.SrcRange.Start.Byte - b.SrcRange.Start.Byte })
		for _, a := range slices.Backward(arguments) {
			text = slices.Concat(text[:a.EqualsRange.End.Byte], []byte(" "+diag.Quote(masked[a])), text[a.SrcRange.End.Byte:])
			texts[f.Name] = text
		}
	}
	return texts
}

func (m maskedValues) addMirror(cluster *hclsyntax.Block, install *engine.Install) {
	for _, b := range cluster.Body.Blocks {
		if b.Type != "install" {
			continue
		}
		for name, url := range map[string]string{"source": install.Source, "sha256": install.SHA256} {
			if masked := maskMirror(url); masked != url {
				m[b.Body.Attributes[name]] = masked
			}
		}
	}
}

// addLocals adds the locals that only masked arguments use, because a URL may be composed of them.
func (m maskedValues) addLocals(locals hclsyntax.Attributes, files []*syntax.File) {
	users := map[string][]*hclsyntax.Attribute{}
	for _, f := range files {
		_ = hclsyntax.VisitAll(f.Body, func(n hclsyntax.Node) hcl.Diagnostics { // the function reports nothing
			if a, isArgument := n.(*hclsyntax.Attribute); isArgument {
				for _, name := range listUsedLocals(a.Expr) {
					users[name] = append(users[name], a)
				}
			}
			return nil
		})
	}
	isKept := func(a *hclsyntax.Attribute) bool { return m[a] == "" }
	for before := 0; before < len(m); {
		before = len(m)
		for name, a := range locals {
			if users[name] != nil && !slices.ContainsFunc(users[name], isKept) {
				m[a] = secret.Masked
			}
		}
	}
}

func listUsedLocals(x hclsyntax.Expression) (names []string) {
	for _, reference := range x.Variables() {
		if reference.RootName() != "local" || len(reference) < 2 {
			continue
		}
		if step, isName := reference[1].(hcl.TraverseAttr); isName {
			names = append(names, step.Name)
		}
	}
	return names
}

// withMirrorSecrets returns a masked install block with the credentials of a later one, for URLs that are otherwise unchanged.
func withMirrorSecrets(masked, later *engine.Install) *engine.Install {
	if masked == nil || later == nil {
		return masked
	}
	out := *masked
	if out.Source == maskMirror(later.Source) {
		out.Source = later.Source
	}
	if out.SHA256 == maskMirror(later.SHA256) {
		out.SHA256 = later.SHA256
	}
	return &out
}
