package engine

import (
	"math/big"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine/secret"
)

// NamesSecret reports whether the place of a text in a value without marks says that it is a secret: its key
// in a map, or the flag before it in a list.
func NamesSecret(in cty.Value, at cty.Path) bool {
	if len(at) == 0 {
		return false
	}
	switch step := at[len(at)-1].(type) {
	case cty.GetAttrStep:
		return secret.IsName(step.Name)
	case cty.IndexStep:
		if step.Key.Type() == cty.String {
			list, err := at[:len(at)-1].Apply(in)
			return err == nil && list.Type().IsMapType() && secret.IsName(step.Key.AsString())
		}
		if step.Key.Type() != cty.Number || step.Key.AsBigFloat().Cmp(big.NewFloat(0)) <= 0 {
			return false
		}
		flag, err := at[:len(at)-1].Index(step.Key.Subtract(cty.NumberIntVal(1))).Apply(in)
		return err == nil && flag.Type() == cty.String && flag.IsKnown() && !flag.IsNull() &&
			strings.HasPrefix(flag.AsString(), "--") && !strings.Contains(flag.AsString(), "=") && secret.IsName(flag.AsString())
	}
	return false
}

// SecretsIn returns what looks like a secret in a value, such as the password in a URL.
func SecretsIn(v cty.Value) (found []string) {
	plain, _ := v.UnmarkDeep()
	for at, e := range cty.DeepValues(plain) {
		switch {
		case e.Type() != cty.String || !e.IsKnown() || e.IsNull() || e.AsString() == "":
		case NamesSecret(plain, at):
			found = append(found, e.AsString())
		default:
			found = append(found, secret.Find(e.AsString())...)
		}
	}
	return found
}
