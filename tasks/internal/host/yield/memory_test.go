package yield

import (
	"fmt"
	"strings"
	"testing"
	"testing/fstest"
)

func TestWhyTooLittle(t *testing.T) {
	type files = map[string]string
	const gib = 1 << 30
	available := func(bytes int64) string {
		return fmt.Sprintf("MemTotal: 99999999 kB\nMemAvailable:   %d kB\n", bytes>>10)
	}
	service := func(most string, anonymous, mapped int64) files {
		return files{
			"proc/meminfo": available(64 * gib), "proc/self/cgroup": "0::/system.slice/backup.service\n",
			"sys/fs/cgroup/system.slice/backup.service/memory.max":     "max\n",
			"sys/fs/cgroup/system.slice/backup.service/memory.current": "4096\n",
			"sys/fs/cgroup/system.slice/memory.max":                    most + "\n",
			"sys/fs/cgroup/system.slice/memory.current":                fmt.Sprintln(anonymous + 2*gib),
			"sys/fs/cgroup/system.slice/memory.stat":                   fmt.Sprintf("active_file %d\ninactive_file %[1]d\nfile_mapped %d\n", gib, mapped),
		}
	}
	for name, c := range map[string]struct {
		files files
		want  string
	}{
		"nothing is known":               {nil, ""},
		"enough":                         {files{"proc/meminfo": available(5 * gib)}, ""},
		"only with the member's cache":   {files{"proc/meminfo": available(4 * gib)}, "needs about 3.0 GiB of memory, and the page cache needs 2.0 GiB"},
		"no limit":                       {service("max", 9*gib, 2*gib), ""},
		"a limit without the member":     {service(fmt.Sprint(3*gib), gib, 1<<20), ""},
		"a limit below the heap":         {service(fmt.Sprint(3*gib), 5*gib/2, 1<<20), "the cgroup /system.slice leaves only 512 MiB"},
		"a limit with the member":        {service(fmt.Sprint(5*gib), gib, 2*gib), "needs about 5.0 GiB"},
		"a higher limit with the member": {service(fmt.Sprint(6*gib), gib, 2*gib), ""},
		"a container with cgroup v1": {files{
			"proc/self/cgroup":                           "5:cpu:/\n4:memory:/docker/abc\n0::/\n",
			"sys/fs/cgroup/memory/memory.limit_in_bytes": fmt.Sprintln(gib), "sys/fs/cgroup/memory/memory.usage_in_bytes": fmt.Sprintln(gib / 2),
		}, "the cgroup / leaves only 512 MiB"},
		"cgroup v1 without a limit": {files{
			"proc/self/cgroup":                           "4:memory:/\n",
			"sys/fs/cgroup/memory/memory.limit_in_bytes": "9223372036854771712\n", "sys/fs/cgroup/memory/memory.usage_in_bytes": "4096\n",
		}, ""},
	} {
		root := fstest.MapFS{}
		for file, text := range c.files {
			root[file] = &fstest.MapFile{Data: []byte(text)}
		}
		got := Machine{root}.WhyTooLittle(Need{Heap: gib, Cache: 2 * gib, Members: 2 * gib})
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
