package eval

import (
	"fmt"
	"reflect"
	"time"

	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"
	"github.com/zclconf/go-cty/cty/gocty"
)

// typedFunction makes a function of the language from one of Go, whose parameters have these names. Structs have
// cty tags. A struct takes any object with its attributes, such as the results of a task, and null is the zero
// value. An attribute with the tag optional may be missing.
// The result is unknown if something is unknown that a parameter takes, unless the parameter or attribute is late.
func typedFunction(f any, names ...string) function.Function {
	impl := reflect.ValueOf(f)
	ret, err := gocty.ImpliedType(reflect.Zero(impl.Type().Out(0)).Interface())
	if err != nil {
		panic(err)
	}
	spec := &function.Spec{Type: function.StaticReturnType(ret), RefineResult: notNull}
	for _, name := range names {
		p := anyParam(name)
		p.AllowNull = true
		spec.Params = append(spec.Params, p)
	}
	spec.Impl = func(args []cty.Value, _ cty.Type) (cty.Value, error) {
		var d argumentDecoder
		in := make([]reflect.Value, len(args))
		for i, arg := range args {
			in[i] = reflect.New(impl.Type().In(i)).Elem()
			if err := d.decode(arg, in[i]); err != nil {
				return cty.NilVal, function.NewArgError(i, err)
			}
		}
		if d.unknown {
			return cty.UnknownVal(ret), nil
		}
		result := impl.Call(in)[0].Interface()
		out, err := gocty.ToCtyValue(result, ret)
		if err != nil {
			return cty.NilVal, err
		}
		if partial, isPartial := result.(partialResult); isPartial {
			out = partial.hideUnknown(out)
		}
		return cty.Transform(out, func(_ cty.Path, v cty.Value) (cty.Value, error) {
			switch {
			case v.IsNull() && v.Type().IsListType():
				return cty.ListValEmpty(v.Type().ElementType()), nil
			case v.IsNull() && v.Type().IsMapType():
				return cty.MapValEmpty(v.Type().ElementType()), nil
			}
			return v, nil
		})
	}
	return bounded(function.New(spec), nil)
}

// argumentDecoder fills Go values, and notes whether any was not known.
type argumentDecoder struct{ unknown bool }

func (d *argumentDecoder) decode(v cty.Value, into reflect.Value) error {
	if argument, isLate := into.Addr().Interface().(lateArgument); isLate {
		return argument.decode(v)
	}
	switch ty := v.Type(); {
	case !v.IsKnown():
		d.unknown = true
	case v.IsNull():
	case into.Type() == reflect.TypeFor[time.Time]():
		if ty != cty.String || into.Addr().Interface().(*time.Time).UnmarshalText([]byte(v.AsString())) != nil {
			return inputError("a time such as run.started_at is needed")
		}
	case into.Kind() == reflect.Pointer:
		into.Set(reflect.New(into.Type().Elem()))
		return d.decode(v, into.Elem())
	case into.Kind() == reflect.Struct:
		return d.decodeAttributes(v, into)
	case into.Kind() == reflect.Slice && v.CanIterateElements(), into.Kind() == reflect.Map && (ty.IsMapType() || ty.IsObjectType()):
		return d.decodeElements(v, into)
	case into.Kind() == reflect.Slice, into.Kind() == reflect.Map:
		return fmt.Errorf("%s is needed, and this is %s", map[reflect.Kind]string{reflect.Slice: "a list", reflect.Map: "a map by host"}[into.Kind()], TypeName(ty))
	default:
		return gocty.FromCtyValue(v, into.Addr().Interface())
	}
	return nil
}

func (d *argumentDecoder) decodeAttributes(v cty.Value, into reflect.Value) error {
	for _, field := range reflect.VisibleFields(into.Type()) {
		name := field.Tag.Get("cty")
		isMissing := !v.Type().IsObjectType() || !v.Type().HasAttribute(name)
		switch {
		case name == "", isMissing && field.Tag.Get("optional") == "true":
			continue
		case isMissing:
			return fmt.Errorf("an object with the attribute %s is needed; etcdplay explain names the task whose results fit", name)
		}
		if err := d.decode(v.GetAttr(name), into.FieldByIndex(field.Index)); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

func (d *argumentDecoder) decodeElements(v cty.Value, into reflect.Value) error {
	if into.Kind() == reflect.Map {
		into.Set(reflect.MakeMap(into.Type()))
	}
	for key, e := range v.Elements() {
		element := reflect.New(into.Type().Elem()).Elem()
		if err := d.decode(e, element); err != nil {
			return err
		}
		if into.Kind() == reflect.Map {
			into.SetMapIndex(reflect.ValueOf(key.AsString()), element)
		} else {
			into.Set(reflect.Append(into, element))
		}
	}
	return nil
}
