package remains

import "github.com/etcdplay/etcdplay/tasks/internal/host/inspect"

// dialTimeout limits the connection to a member's port.
const dialTimeout = inspect.PeerPortTimeout
