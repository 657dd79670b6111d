package main

import (
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine/conn/local"
	"github.com/etcdplay/etcdplay/engine/enginetest"
)

func TestDrain(t *testing.T) {
	host, err := local.Dial("localhost")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for _, drained := range []bool{true, false} {
		c := enginetest.Case{
			Host:        host,
			Args:        map[string]cty.Value{"path": cty.StringVal(dir + "/drained"), "drained": cty.BoolVal(drained)},
			Fingerprint: func(t testing.TB) string { return enginetest.Tree(t, dir) },
		}
		t.Run("changes it", func(t *testing.T) { enginetest.Run(t, Drain(), c) })
		c.Already = true
		t.Run("is done already", func(t *testing.T) { enginetest.Run(t, Drain(), c) })
	}
}
