// An example of a site's own etcdplay: see docs/how-to/extending.md. Run go mod tidy before you build it.
module example.com/acme/etcdplay

go 1.27.0

require github.com/etcdplay/etcdplay v0.1.0

replace github.com/etcdplay/etcdplay => ../..
