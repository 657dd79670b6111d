package check

import (
	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/hcl/syntax"
)

// planType is the type of plan in a headline.
func planType() cty.Type {
	return cty.Object(map[string]cty.Type{"versions": cty.List(cty.String), "hosts": cty.List(cty.String)})
}

// checkHeadline checks the headline. An inherited one is left out if it does not fit the site's changes, such
// as a dropped task: it would not be true, and a release that adds a headline must not break a site.
func (c *checker) checkHeadline() {
	h := c.Playbook.Headline
	if h == nil {
		return
	}
	before, fits := len(c.found), true
	for _, x := range []*syntax.Expr{h.Text, h.WayBack, h.NothingToDo} {
		if x != nil {
			_, ok := c.checkExpression(x, nameScope{before: len(c.out.Tasks), plan: true, what: "a headline"}, Headline)
			fits = fits && ok
		}
	}
	if !fits && h.File != c.Playbook.File {
		c.found, c.Playbook.Headline = c.found[:before], nil
	}
}
