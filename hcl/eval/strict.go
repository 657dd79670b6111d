package eval

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/hcl/v2/ext/typeexpr"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"

	"github.com/etcdplay/etcdplay/hcl/diag"
)

// TypeError says which part of a value has the wrong type.
type TypeError struct {
	Path    cty.Path // into the value; empty for the value itself
	Problem string   // "a string is needed, and this is a number"
	Fix     string   // a sentence, or ""
}

// Error returns path, problem and fix in one line.
func (e *TypeError) Error() string {
	text := e.Problem + "."
	if p := PathText(e.Path); p != "" {
		text = p + ": " + text
	}
	if e.Fix != "" {
		text += " " + e.Fix
	}
	return text
}

// Strict converts v to the type ty, by the rule of the language for arguments
// and variables: a string, number or bool is never converted to another of
// these types.
//
//   - A list written in place becomes a list, set or tuple.
//   - An object becomes a map, or an object type that declares all its attributes.
//   - Null becomes null of any type.
//   - An unknown value becomes unknown of type ty if it can have that type.
//
// Missing and null attributes get their defaults from d, which may be nil.
// Marks are kept. cty.DynamicPseudoType accepts any value unchanged. The error
// is a *TypeError.
//
// Strict(Strict(v)) equals Strict(v).
func Strict(v cty.Value, ty cty.Type, d *typeexpr.Defaults) (cty.Value, error) {
	return converter{}.convert(v, ty, d, nil)
}

// converter converts values by the strict rule. If loose is set, it uses the
// rule of the function convert, which also converts between strings, numbers
// and bools, between sets and lists, and from maps to objects.
type converter struct {
	loose bool
}

func (c converter) convert(v cty.Value, ty cty.Type, d *typeexpr.Defaults, path cty.Path) (cty.Value, error) {
	if v == cty.NilVal || ty == cty.NilType || ty == cty.DynamicPseudoType {
		return v, nil
	}
	plain, marks := v.Unmark()
	out, err := c.convertUnmarked(plain, ty, d, path)
	if err != nil {
		return cty.NilVal, err
	}
	return out.WithMarks(marks), nil
}

func (c converter) convertUnmarked(v cty.Value, ty cty.Type, d *typeexpr.Defaults, path cty.Path) (cty.Value, error) {
	final := ty.WithoutOptionalAttributesDeep()
	switch {
	case v.IsNull():
		return cty.NullVal(final), nil
	case !v.IsKnown():
		return c.convertUnknown(v, ty, path)
	case ty.IsPrimitiveType():
		return c.convertToPrimitive(v, ty, path)
	case ty.IsListType(), ty.IsSetType():
		return c.convertToSequence(v, ty, d, path)
	case ty.IsMapType():
		return c.convertToMap(v, ty, d, path)
	case ty.IsTupleType():
		return c.convertToTuple(v, ty, d, path)
	case ty.IsObjectType():
		return c.convertToObject(v, ty, d, path)
	case v.Type().Equals(ty):
		return v, nil
	}
	return cty.NilVal, typeMismatch(v.Type(), ty, path)
}

// convertUnknown converts an unknown value by its type alone. If the type does
// not change, all refinements are kept, and else only that the value is not
// null.
func (c converter) convertUnknown(v cty.Value, ty cty.Type, path cty.Path) (cty.Value, error) {
	final := ty.WithoutOptionalAttributesDeep()
	if v.Type().Equals(final) {
		return v, nil
	}
	if v.Type() != cty.DynamicPseudoType {
		if err := c.checkConvertible(v.Type(), ty, path); err != nil {
			return cty.NilVal, err
		}
	}
	out := cty.UnknownVal(final)
	if v.Type() != cty.DynamicPseudoType && v.Range().DefinitelyNotNull() {
		out = out.RefineNotNull()
	}
	return out, nil
}

// checkConvertible returns an error if no value of type from can be converted
// to type to. It is used for values that are unknown, and for types of
// elements.
func (c converter) checkConvertible(from, to cty.Type, path cty.Path) error {
	switch {
	case from == cty.DynamicPseudoType || to == cty.DynamicPseudoType || from.Equals(to.WithoutOptionalAttributesDeep()):
		return nil
	case from.IsPrimitiveType() && to.IsPrimitiveType() && c.loose:
		return nil
	case c.isElementwise(from, to):
		return c.checkConvertible(from.ElementType(), to.ElementType(), path.Index(cty.UnknownVal(indexType(from))))
	case from.IsTupleType() && (to.IsListType() || to.IsSetType()):
		for i, e := range from.TupleElementTypes() {
			if err := c.checkConvertible(e, to.ElementType(), path.IndexInt(i)); err != nil {
				return err
			}
		}
		return nil
	case from.IsTupleType() && to.IsTupleType() && from.Length() == to.Length():
		for i, e := range from.TupleElementTypes() {
			if err := c.checkConvertible(e, to.TupleElementType(i), path.IndexInt(i)); err != nil {
				return err
			}
		}
		return nil
	case from.IsObjectType() && to.IsMapType():
		for _, name := range attributeNames(from) {
			if err := c.checkConvertible(from.AttributeType(name), to.ElementType(), path.GetAttr(name)); err != nil {
				return err
			}
		}
		return nil
	case from.IsObjectType() && to.IsObjectType():
		if err := checkAttributes(attributeNames(from), to, path); err != nil {
			return err
		}
		for _, name := range attributeNames(from) {
			if err := c.checkConvertible(from.AttributeType(name), to.AttributeType(name), path.GetAttr(name)); err != nil {
				return err
			}
		}
		return nil
	case from.IsMapType() && to.IsObjectType() && c.loose:
		return nil
	}
	return typeMismatch(from, to, path)
}

// isElementwise reports whether a collection of type from is converted to type
// to element by element.
func (c converter) isElementwise(from, to cty.Type) bool {
	if from.IsMapType() || to.IsMapType() {
		return from.IsMapType() && to.IsMapType()
	}
	sequences := (from.IsListType() || from.IsSetType()) && (to.IsListType() || to.IsSetType())
	return sequences && (c.loose || from.IsListType() == to.IsListType())
}

func (c converter) convertToPrimitive(v cty.Value, ty cty.Type, path cty.Path) (cty.Value, error) {
	if v.Type() == ty {
		return v, nil
	}
	if c.loose && v.Type().IsPrimitiveType() {
		if out, err := convertWithinLimits(v, ty); err == nil {
			return out, nil
		}
		return cty.NilVal, &TypeError{Path: path, Problem: diag.Value(v, "") + " cannot be converted to " + TypeName(ty)}
	}
	return cty.NilVal, typeMismatch(v.Type(), ty, path)
}

// convertWithinLimits converts v with cty's own rules. It refuses a number such
// as 1e999999999 before all its digits are written.
func convertWithinLimits(v cty.Value, ty cty.Type) (cty.Value, error) {
	if err := checkSize(v); err != nil {
		return cty.NilVal, err
	}
	return convert.Convert(v, ty)
}

func (c converter) convertToSequence(v cty.Value, ty cty.Type, d *typeexpr.Defaults, path cty.Path) (cty.Value, error) {
	from := v.Type()
	if !from.IsTupleType() && !c.isElementwise(from, ty) {
		return cty.NilVal, typeMismatch(from, ty, path)
	}
	ety := ty.ElementType()
	if err := c.checkElementTypes(from, ety, path); err != nil {
		return cty.NilVal, err
	}
	elements := make([]cty.Value, 0, v.LengthInt())
	for i, e := range v.AsValueSlice() {
		out, err := c.convert(e, ety, childDefaults(d, ""), path.IndexInt(i))
		if err != nil {
			return cty.NilVal, err
		}
		elements = append(elements, out)
	}
	ety = ety.WithoutOptionalAttributesDeep()
	if err := checkSameType(elements, path); err != nil {
		return cty.NilVal, err
	}
	switch {
	case len(elements) == 0 && ty.IsSetType():
		return cty.SetValEmpty(ety), nil
	case ty.IsSetType():
		return cty.SetVal(elements), nil
	}
	return listOf(ety, elements), nil
}

// checkElementTypes checks the element type of a collection, so that an empty
// one is refused for the same reason as one with elements.
func (c converter) checkElementTypes(from, ety cty.Type, path cty.Path) error {
	if !from.IsCollectionType() {
		return nil
	}
	return c.checkConvertible(from.ElementType(), ety, path.Index(cty.UnknownVal(indexType(from))))
}

func (c converter) convertToMap(v cty.Value, ty cty.Type, d *typeexpr.Defaults, path cty.Path) (cty.Value, error) {
	from := v.Type()
	if !from.IsObjectType() && !from.IsMapType() {
		return cty.NilVal, typeMismatch(from, ty, path)
	}
	ety := ty.ElementType()
	if err := c.checkElementTypes(from, ety, path); err != nil {
		return cty.NilVal, err
	}
	out := map[string]cty.Value{}
	for k, e := range v.Elements() {
		e, err := c.convert(e, ety, childDefaults(d, ""), path.Index(k))
		if err != nil {
			return cty.NilVal, err
		}
		out[k.AsString()] = e
	}
	if err := checkSameType(slices.Collect(maps.Values(out)), path); err != nil {
		return cty.NilVal, err
	}
	return mapOf(ety.WithoutOptionalAttributesDeep(), out), nil
}

func (c converter) convertToTuple(v cty.Value, ty cty.Type, d *typeexpr.Defaults, path cty.Path) (cty.Value, error) {
	if !v.Type().IsTupleType() {
		return cty.NilVal, typeMismatch(v.Type(), ty, path)
	}
	if n, want := v.LengthInt(), ty.Length(); n != want {
		return cty.NilVal, &TypeError{Path: path, Problem: "exactly " + strconv.Itoa(want) + " values are needed, and there are " + strconv.Itoa(n)}
	}
	out := make([]cty.Value, 0, ty.Length())
	for i, e := range v.AsValueSlice() {
		e, err := c.convert(e, ty.TupleElementType(i), childDefaults(d, strconv.Itoa(i)), path.IndexInt(i))
		if err != nil {
			return cty.NilVal, err
		}
		out = append(out, e)
	}
	return cty.TupleVal(out), nil
}

func (c converter) convertToObject(v cty.Value, ty cty.Type, d *typeexpr.Defaults, path cty.Path) (cty.Value, error) {
	from := v.Type()
	if !from.IsObjectType() && !(c.loose && from.IsMapType()) {
		return cty.NilVal, typeMismatch(from, ty, path)
	}
	given := v.AsValueMap()
	if err := checkAttributes(slices.Sorted(maps.Keys(given)), ty, path); err != nil {
		return cty.NilVal, err
	}
	out := map[string]cty.Value{}
	for _, name := range attributeNames(ty) {
		e, ok := given[name]
		if !ok || isNull(e) {
			if def, has := attributeDefault(d, name); has {
				e, ok = withMarksOf(def, e, ok), true
			}
		}
		if !ok {
			out[name] = cty.NullVal(ty.AttributeType(name).WithoutOptionalAttributesDeep())
			continue
		}
		e, err := c.convert(e, ty.AttributeType(name), childDefaults(d, name), path.GetAttr(name))
		if err != nil {
			return cty.NilVal, err
		}
		out[name] = e
	}
	return cty.ObjectVal(out), nil
}

// checkAttributes checks the names of an object's attributes against the type
// ty.
func checkAttributes(given []string, ty cty.Type, path cty.Path) error {
	names := attributeNames(ty)
	for _, name := range given {
		if !ty.HasAttribute(name) {
			return &TypeError{
				Path:    path,
				Problem: "There is no attribute " + quote(name) + " in this type",
				Fix:     strings.TrimLeft(diag.DidYouMean(name, names), " "),
			}
		}
	}
	for _, name := range names {
		if !ty.AttributeOptional(name) && !slices.Contains(given, name) {
			return &TypeError{Path: path, Problem: "The attribute " + quote(name) + ", " + TypeName(ty.AttributeType(name)) + ", is missing"}
		}
	}
	return nil
}

// checkSameType returns an error if the elements have different types, since
// the constructors of collections panic on them. That can only happen if the
// element type is not fixed.
func checkSameType(elements []cty.Value, path cty.Path) error {
	for _, e := range elements {
		if !e.Type().Equals(elements[0].Type()) {
			return &TypeError{Path: path, Problem: "All elements must have the same type"}
		}
	}
	return nil
}

func typeMismatch(from, to cty.Type, path cty.Path) error {
	e := &TypeError{Path: path, Problem: TypeName(to) + " is needed, and this is " + TypeName(from)}
	switch {
	case to == cty.String && from.IsPrimitiveType():
		e.Fix = "Put it in quotes."
	case to == cty.Bool && from == cty.String:
		e.Fix = "Write true or false, without quotes."
	case to == cty.Number && from == cty.String:
		e.Fix = "Write the number without quotes."
	case isHost(to) && from == cty.String:
		e.Fix = `Write host["NAME"].`
	case (to.IsListType() || to.IsSetType()) && from.IsPrimitiveType():
		e.Fix = "Put it in brackets."
	case to.IsSetType() && from.IsListType(), to.IsListType() && from.IsSetType():
		e.Fix = "Write convert(..., " + TypeText(to) + ")."
	case to.IsObjectType() && from.IsMapType():
		e.Fix = "Write convert(..., " + TypeText(to) + "), or use objects with the same attributes in both results of a condition."
	}
	return e
}

func isHost(ty cty.Type) bool { return ty.IsObjectType() && ty.Equals(HostType) }

// PathText returns a path into a value as it is written after the name of the
// value: .member.peer_urls[0].
func PathText(path cty.Path) string {
	var text strings.Builder
	for _, s := range path {
		switch s := s.(type) {
		case cty.GetAttrStep:
			text.WriteString(attributeText(s.Name))
		case cty.IndexStep:
			text.WriteString(indexText(s.Key))
		}
	}
	return text.String()
}

func attributeText(name string) string {
	if hclsyntax.ValidIdentifier(name) {
		return "." + name
	}
	return "[" + quote(name) + "]"
}

func indexText(key cty.Value) string {
	key, _ = key.Unmark()
	if !key.IsKnown() || key.IsNull() {
		return "[*]"
	}
	return "[" + diag.Value(key, "") + "]"
}

func indexType(collection cty.Type) cty.Type {
	if collection.IsMapType() {
		return cty.String
	}
	return cty.Number
}

func attributeNames(ty cty.Type) []string {
	return slices.Sorted(maps.Keys(ty.AttributeTypes()))
}

func isNull(v cty.Value) bool {
	v, _ = v.Unmark()
	return v.IsNull()
}

func childDefaults(d *typeexpr.Defaults, key string) *typeexpr.Defaults {
	if d == nil {
		return nil
	}
	return d.Children[key]
}

func attributeDefault(d *typeexpr.Defaults, name string) (cty.Value, bool) {
	if d == nil {
		return cty.NilVal, false
	}
	v, ok := d.DefaultValues[name]
	return v, ok
}

// withMarksOf returns the default def with the marks of the null that it
// replaces.
func withMarksOf(def, replaced cty.Value, given bool) cty.Value {
	if !given {
		return def
	}
	return def.WithSameMarks(replaced)
}
