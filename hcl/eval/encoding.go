package eval

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"unicode/utf8"

	ctyyaml "github.com/zclconf/go-cty-yaml"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"
	"github.com/zclconf/go-cty/cty/function/stdlib"

	"github.com/etcdplay/etcdplay/engine/input"
)

func encodingFunctions() []Function {
	return []Function{
		{
			Name: "jsonencode", Group: "encoding", Signature: "jsonencode(value) string",
			Doc:     "The value as JSON on one line.",
			Example: `jsonencode({ a = [1, true] })`, Yields: `"{\"a\":[1,true]}"`, Impl: bounded(stdlib.JSONEncodeFunc, nil),
		},
		{
			Name: "jsondecode", Group: "encoding", Signature: "jsondecode(text string) value",
			Doc:     "The value of a JSON string. Numbers keep all their digits.",
			Example: `jsondecode("{\"id\": 18446744073709551615}")`, Yields: `{ id = 18446744073709551615 }`, Impl: bounded(stdlib.JSONDecodeFunc, nil),
		},
		{
			Name: "yamlencode", Group: "encoding", Signature: "yamlencode(value) string",
			Doc:     "The value as YAML in block style, with sorted keys and quoted strings, as Terraform writes it.",
			Example: `yamlencode({ a = [1, "no"] })`, Yields: `"\"a\":\n- 1\n- \"no\"\n"`, Impl: bounded(ctyyaml.YAMLEncodeFunc, nil),
		},
		{
			Name: "base64encode", Group: "encoding", Signature: "base64encode(text string) string",
			Doc:     "The text encoded as standard base64 with padding.",
			Example: `base64encode("etcd")`, Yields: `"ZXRjZA=="`, Impl: bounded(base64Encode(), nil),
		},
		{
			Name: "base64decode", Group: "encoding", Signature: "base64decode(text string) string",
			Doc:     "The text decoded from standard base64 with padding. It must be UTF-8; keep binary data in files.",
			Example: `base64decode("ZXRjZA==")`, Yields: `"etcd"`, Impl: bounded(base64Decode(), nil),
		},
		{
			Name: "sha256", Group: "encoding", Signature: "sha256(text string) string",
			Doc:     "The SHA-256 sum of the text, in lower-case hex.",
			Example: `sha256("etcd")`, Yields: `"` + sumOfEtcd + `"`, Impl: bounded(sha256Sum(), nil),
		},
	}
}

const sumOfEtcd = "c38cbd92fce41312f3fbdce60510013b7f0d4004a03b45c8e762f98f1ed4006c"

func base64Encode() function.Function {
	return pureFunction(cty.String, func(args []cty.Value) (cty.Value, error) {
		return cty.StringVal(base64.StdEncoding.EncodeToString([]byte(input.Restore(args[0].AsString())))), nil
	}, param("text", cty.String))
}

func base64Decode() function.Function {
	return pureFunction(cty.String, func(args []cty.Value) (cty.Value, error) {
		raw, err := base64.StdEncoding.DecodeString(args[0].AsString())
		if err != nil {
			return cty.NilVal, function.NewArgErrorf(0, "this is not standard base64")
		}
		if !utf8.Valid(raw) {
			return cty.NilVal, function.NewArgErrorf(0, "the decoded data is not UTF-8 text")
		}
		return cty.StringVal(input.Protect(string(raw))), nil
	}, param("text", cty.String))
}

func sha256Sum() function.Function {
	return pureFunction(cty.String, func(args []cty.Value) (cty.Value, error) {
		sum := sha256.Sum256([]byte(input.Restore(args[0].AsString())))
		return cty.StringVal(hex.EncodeToString(sum[:])), nil
	}, param("text", cty.String))
}
