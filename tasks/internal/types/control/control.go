// Package control has the task types that control the run itself: assert, confirm and
// playbook, which the engine implements, clock, debug, and exec, which runs any program. It must not
// know etcd or systemd. Begin reading at Exec.
package control

import "github.com/etcdplay/etcdplay/engine"

// Types lists the task types of this package.
func Types() []*engine.Type {
	return []*engine.Type{Assert(), Clock(), Confirm(), debugType(), Exec(), Playbook()}
}
