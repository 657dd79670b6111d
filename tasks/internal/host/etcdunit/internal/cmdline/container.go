package cmdline

import (
	"path"
	"slices"
	"strings"
)

// ContainerPrograms start containers, in which paths differ from those on the host.
var ContainerPrograms = []string{"docker", "docker-compose", "podman", "podman-compose", "nerdctl", "rkt", "ctr", "systemd-nspawn"}

// ContainerCommand returns the part of a command line that begins with the program for
// containers; nil if there is none.
func ContainerCommand(argv []string) []string {
	i := slices.IndexFunc(argv, func(w string) bool { return slices.Contains(ContainerPrograms, path.Base(w)) })
	if i < 0 || path.Base(argv[0]) == "etcd" { // whose member may be called docker
		return nil
	}
	return argv[i:]
}

// IsCompose takes the result of ContainerCommand.
func IsCompose(command []string) bool {
	return strings.HasSuffix(command[0], "-compose") || (len(command) > 1 && command[1] == "compose")
}

// OnVolume returns the host's path for a path in a container, by a command line that is not parsed, such as rkt's;
// "" if it is on no volume. A volume is any word in the form HOST:CONTAINER or source=HOST,target=CONTAINER.
func OnVolume(argv []string, dir string) string {
	for _, w := range argv {
		volume := strings.Split(w[strings.Index(w, "=")+1:], ":")
		if strings.Contains(w, ",") {
			volume = mountOf(w)
		}
		if len(volume) < 2 || !path.IsAbs(volume[0]) || !path.IsAbs(volume[1]) {
			continue
		}
		if rest, ok := strings.CutPrefix(path.Clean(dir)+"/", path.Clean(volume[1])+"/"); ok {
			return path.Join(volume[0], rest)
		}
	}
	return ""
}

// mountOf returns the host's path and the container's in the value of --mount.
func mountOf(option string) []string {
	paths := make([]string, 2)
	for field := range strings.SplitSeq(strings.TrimPrefix(option, "--mount="), ",") {
		switch name, value, _ := strings.Cut(field, "="); name {
		case "source", "src":
			paths[0] = value
		case "target", "destination", "dst":
			paths[1] = value
		}
	}
	return paths
}
