package eval

import (
	"reflect"

	"github.com/zclconf/go-cty/cty"
)

// late is an argument of a typed function that a plan may not know yet. The function is called anyway, and its
// result is a partialResult, so that the plan can show the attributes that do not depend on this argument.
type late[T any] struct {
	value     T      // incomplete if isUnknown
	isUnknown bool   // the value, or a part of it
	isGiven   bool   // certainly not null
	prefix    string // the known beginning of an unknown string
}

type lateArgument interface {
	decode(v cty.Value) error
}

func (l *late[T]) decode(v cty.Value) error {
	var d argumentDecoder
	err := d.decode(v, reflect.ValueOf(&l.value).Elem())
	l.isUnknown = d.unknown
	if v.IsKnown() {
		l.isGiven = !v.IsNull()
		return err
	}
	l.isGiven = v.Range().DefinitelyNotNull()
	if l.isGiven && v.Type() == cty.String {
		l.prefix = v.Range().StringPrefix()
	}
	return err
}

// partialResult is a struct that embeds unknowns.
type partialResult interface {
	hideUnknown(result cty.Value) cty.Value
}

// unknowns names the attributes of a result that depend on a late argument that is not known.
type unknowns struct {
	nullable []string
	notNull  []string
}

// unknownIf marks attributes that are never null.
func (u *unknowns) unknownIf(isUnknown bool, attributes ...string) {
	if isUnknown {
		u.notNull = append(u.notNull, attributes...)
	}
}

// unknownOrNullIf marks attributes that may turn out to be null.
func (u *unknowns) unknownOrNullIf(isUnknown bool, attributes ...string) {
	if isUnknown {
		u.nullable = append(u.nullable, attributes...)
	}
}

func (u unknowns) hideUnknown(result cty.Value) cty.Value {
	attributes := result.AsValueMap()
	for _, name := range u.nullable {
		attributes[name] = cty.UnknownVal(attributes[name].Type())
	}
	for _, name := range u.notNull {
		attributes[name] = cty.UnknownVal(attributes[name].Type()).RefineNotNull()
	}
	return cty.ObjectVal(attributes)
}
