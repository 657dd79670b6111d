package conntest

import (
	"io/fs"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// testWriteFileKeeps needs the packages acl and attr on the host, although the connection does not.
func testWriteFileKeeps(t *testing.T, f Fixture) {
	if f.NoXattrs != "" {
		skipForFixture(t, f.NoXattrs)
	}
	if f.runScript(t, `command -v setfacl >/dev/null && command -v setfattr || :`) == "" {
		skipForFixture(t, "the host lacks setfacl or setfattr")
	}
	dir := f.mkdir(t, "keeps")
	f.write(t, "keeps/shared", "old", conn.Attr{Mode: 0o600})
	f.write(t, "keeps/plain", "old", conn.Attr{Mode: 0o640})
	f.runScript(t, `cd keeps && setfacl -m u:1234:r shared && setfattr -n user.origin -v site shared && setfacl -dm u:4321:r . &&
		{ setfattr -n security.ima -v 0x0404 shared 2>/dev/null || :; }`)
	for _, c := range []struct {
		name string
		mode fs.FileMode
		want string
	}{
		{"shared", 0, `user::rw- user:1234:r-- group::--- mask::r-- other::--- user.origin="site"`},
		{"shared", 0o640, `user::rw- user:1234:r-- group::--- mask::r-- other::--- user.origin="site"`},
		{"shared", 0o400, `user::r-- user:1234:r-- group::--- mask::--- other::--- user.origin="site"`},
		{"plain", 0, "user::rw- group::r-- other::---"}, // without the directory's default ACL
	} {
		file := f.write(t, "keeps/"+c.name, "new", conn.Attr{Mode: c.mode})
		listed := f.runScript(t, `getfacl -cnE "$1"; getfattr -d "$1" | sed /^#/d; getfattr -m '^security.ima' "$1"`, "keeps/"+c.name)
		if got := strings.Join(strings.Fields(listed), " "); got != c.want || f.read(t, file) != "new" {
			t.Errorf("%s with mode %o: got %s and %q, want %s", c.name, c.mode, got, f.read(t, file), c.want)
		}
	}
	if names := f.listNames(t, dir); len(names) != 2 {
		t.Errorf("got the files %q, want two", names)
	}
}
