package hosts

import (
	"context"
	"errors"
	"reflect"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// TestLeasedRefuses calls everything that changes a host, or sends something to a
// member, without the lease. Behind it there is nothing, so a call that got through
// would panic.
func TestLeasedRefuses(t *testing.T) {
	lost := errors.New("the lease is lost")
	check := func(context.Context) error { return lost }
	refuses := func(of reflect.Type, with any, leaveOut ...reflect.Type) {
		seen := 0
	methods:
		for method := range of.Methods() {
			name := method.Name
			for _, other := range leaveOut {
				if _, found := other.MethodByName(name); found {
					continue methods
				}
			}
			seen++
			method := reflect.ValueOf(with).MethodByName(name)
			args := []reflect.Value{reflect.ValueOf(t.Context())}
			for j := 1; j < method.Type().NumIn(); j++ {
				args = append(args, reflect.Zero(method.Type().In(j)))
			}
			results := method.Call(args)
			if err, _ := results[len(results)-1].Interface().(error); !errors.Is(err, lost) {
				t.Errorf("%s: got %v, want it refused", name, err)
			}
		}
		if seen < 6 {
			t.Errorf("%s: %d methods were called, want all that change something", of, seen)
		}
	}
	type unitsOf interface{ Units() conn.Units }
	refuses(reflect.TypeFor[conn.Host](), leasedHost{check: check}, reflect.TypeFor[conn.Reader](), reflect.TypeFor[unitsOf]())
	refuses(reflect.TypeFor[conn.Units](), leasedUnits{check: check})
	if err := (leasedUnits{check: check}).Hold(t.Context(), "x.service"); !errors.Is(err, lost) {
		t.Errorf("Hold: got %v, want it refused", err)
	}
	if n, err := (leasedConn{check: check}).Write([]byte("x")); n != 0 || !errors.Is(err, lost) {
		t.Errorf("a connection to a member: got %d, %v, want it refused", n, err)
	}
}
