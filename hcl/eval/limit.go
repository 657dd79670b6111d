package eval

import (
	"fmt"
	"math"
	"strings"

	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"
)

// Limits on the values of expressions, so that a few lines cannot use up the
// memory of the machine.
const (
	MaxString   = 1 << 20 // bytes in a string that a function returns
	MaxValue    = 4 << 20 // size of a value, as Size counts it
	MaxWidth    = 1000    // width or precision of a verb in a format
	MaxExponent = 1100    // of two, of a number; larger than in any float64
)

// Size returns roughly how many bytes v takes: those of its strings, eight for
// each element, and eight for each part of the type of a null, unknown or empty
// value, since large types cost memory too. Counting stops once the size is
// above MaxValue.
func Size(v cty.Value) int {
	n := 0
	addSize(v, &n)
	return n
}

func addSize(v cty.Value, n *int) {
	*n += 8
	if v == cty.NilVal || *n > MaxValue {
		return
	}
	v, _ = v.Unmark()
	if !v.IsKnown() || v.IsNull() {
		addTypeSize(v.Type(), n)
		return
	}
	if v.Type() == cty.String {
		*n += len(v.AsString())
		return
	}
	if !v.CanIterateElements() {
		return
	}
	if v.Type().IsCollectionType() {
		addTypeSize(v.Type().ElementType(), n)
	}
	mapping := v.Type().IsMapType()
	for it := v.ElementIterator(); it.Next() && *n <= MaxValue; {
		k, e := it.Element()
		if mapping {
			*n += len(k.AsString())
		}
		addSize(e, n)
	}
}

func addTypeSize(ty cty.Type, n *int) {
	*n += 8
	switch {
	case *n > MaxValue:
	case ty.IsCollectionType():
		addTypeSize(ty.ElementType(), n)
	case ty.IsTupleType():
		for _, e := range ty.TupleElementTypes() {
			addTypeSize(e, n)
		}
	case ty.IsObjectType():
		for name, a := range ty.AttributeTypes() {
			*n += len(name)
			addTypeSize(a, n)
		}
	}
}

// checkSize returns an error if v is too large, or contains a number that is
// too large to be written as text.
func checkSize(v cty.Value) error {
	if Size(v) > MaxValue {
		return fmt.Errorf("this value is larger than %d MiB, the maximum", MaxValue>>20)
	}
	return checkNumbers(v)
}

// decimalExponent returns the exponent of ten that is near 2^exp.
func decimalExponent(exp int) int { return int(float64(exp) * math.Log10(2)) }

func checkNumbers(v cty.Value) error {
	if v == cty.NilVal {
		return nil
	}
	v, _ = v.Unmark()
	if !v.IsKnown() || v.IsNull() {
		return nil
	}
	if v.Type() == cty.Number {
		f := v.AsBigFloat()
		if f.IsInf() {
			return fmt.Errorf("this is a division by zero, or larger than any number that is supported")
		}
		if exp := f.MantExp(nil); exp > MaxExponent || exp < -MaxExponent {
			// big.Float computes all digits even if only the first ones are
			// written.
			return fmt.Errorf("the number is about 10^%d; only numbers between 10^-%d and 10^%d are supported", decimalExponent(exp), decimalExponent(MaxExponent), decimalExponent(MaxExponent))
		}
		return nil
	}
	if !v.CanIterateElements() {
		return nil
	}
	for _, e := range v.Elements() {
		if err := checkNumbers(e); err != nil {
			return err
		}
	}
	return nil
}

// bounded returns f with an error for arguments and results that are too large.
// precheck may be nil; it gets the arguments without their marks.
func bounded(f function.Function, precheck func(args []cty.Value) error) function.Function {
	spec := &function.Spec{
		Description: f.Description(),
		Type:        f.ReturnTypeForValues,
		Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
			plain := make([]cty.Value, len(args))
			for i, a := range args {
				plain[i], _ = a.UnmarkDeep()
				if err := checkSize(plain[i]); err != nil {
					return cty.NilVal, function.NewArgError(i, err)
				}
			}
			if precheck != nil {
				if err := precheck(plain); err != nil {
					return cty.NilVal, err
				}
			}
			out, err := f.Call(args)
			if err != nil {
				return cty.NilVal, withoutSecret(err, args)
			}
			return out, checkResult(out)
		},
	}
	for _, p := range f.Params() {
		spec.Params = append(spec.Params, allowAll(p))
	}
	if p := f.VarParam(); p != nil {
		spec.VarParam = new(allowAll(*p))
	}
	return function.New(spec)
}

// whenKnown returns check, skipped if an argument is not wholly known.
func whenKnown(check func(args []cty.Value) error) func(args []cty.Value) error {
	return func(args []cty.Value) error {
		if !allKnown(args) {
			return nil
		}
		return check(args)
	}
}

// allowAll returns p changed to take null, unknown and marked values. The
// wrapped function decides which of them it accepts.
func allowAll(p function.Parameter) function.Parameter {
	p.AllowNull, p.AllowUnknown, p.AllowDynamicType, p.AllowMarked = true, true, true, true
	return p
}

func checkResult(v cty.Value) error {
	plain, _ := v.Unmark()
	if plain.IsKnown() && !plain.IsNull() && plain.Type() == cty.String && len(plain.AsString()) > MaxString {
		return tooLongError()
	}
	return checkSize(v)
}

func tooLongError() error {
	return fmt.Errorf("the result would be longer than %d MiB, the maximum for a string", MaxString>>20)
}

// withoutSecret removes a sensitive string from an error that quotes it as the wrong argument.
func withoutSecret(err error, args []cty.Value) error {
	wrong, ok := err.(function.ArgError)
	if !ok || wrong.Index >= len(args) || !IsSensitive(args[wrong.Index]) {
		return err
	}
	v := Reveal(args[wrong.Index])
	if v.Type() != cty.String || !v.IsKnown() || v.IsNull() {
		return err
	}
	return function.NewArgErrorf(wrong.Index, "%s", strings.ReplaceAll(err.Error(), quote(v.AsString()), "(sensitive)"))
}
