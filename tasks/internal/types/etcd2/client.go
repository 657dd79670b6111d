package etcd2

import "time"

// settleFor is how long after it was sent a change can still take effect: etcd's request
// timeout (5 s and two elections of 1 s), and one second more. A longer election timeout
// is added (see etcdunit.Elections).
const settleFor = 8 * time.Second
