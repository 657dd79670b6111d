package evaluate

import (
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/gocty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
)

// covers is the argument with which a confirm task gives up the writes of a cluster.
const covers = "covers"

// MayCover reports whether the arguments of a confirm task have covers, whose value need not be known.
func MayCover(args cty.Value) bool {
	return hasAttribute(args, covers) && !args.GetAttr(covers).IsNull()
}

// FindCover returns that argument; nil if it is not set. The arguments must be known, and have no marks.
func FindCover(args cty.Value) (*world.Cover, error) {
	if !MayCover(args) {
		return nil, nil
	}
	var cover world.Cover
	if err := gocty.FromCtyValue(args.GetAttr(covers), &cover); err != nil {
		return nil, &engine.ArgError{Arg: covers, Text: Sentence(err.Error())}
	}
	return &cover, nil
}
