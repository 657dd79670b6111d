package engine

import (
	"maps"
	"reflect"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine/input"
)

func TestProtectedTextIsDecodedAsItWasRead(t *testing.T) {
	const text = "cafe\u0301"
	protected := input.Protect(text)
	var got map[string]string
	err := decodeValue(cty.MapVal(map[string]cty.Value{protected: cty.StringVal(protected)}), reflect.ValueOf(&got).Elem())
	if err != nil || !maps.Equal(got, map[string]string{text: text}) {
		t.Errorf("got %+q, %v", got, err)
	}
}
