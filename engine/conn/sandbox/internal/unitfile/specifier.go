package unitfile

import (
	"fmt"
	"os"
	"os/user"
	"runtime"
	"strings"

	"golang.org/x/sys/unix"
)

// Specifiers holds the values of "%" specifiers that depend on the unit and its host.
type Specifiers struct {
	Unit      string // full name
	Hostname  string
	MachineID string
	BootID    string

	// Foreign says that the unit is that of a real host, which need not be one for a sandbox: what is
	// wrong or not supported is skipped, as systemd skips what it does not know.
	Foreign bool
}

// expand replaces the specifiers in s. An unknown one is an error; systemd would leave it
// unchanged.
func (sp Specifiers) expand(s string) (string, error) {
	var b strings.Builder
	for i := 0; i < len(s); i++ {
		if s[i] != '%' {
			b.WriteByte(s[i])
			continue
		}
		i++
		if i == len(s) {
			return "", fmt.Errorf(`lone "%%" at the end; write "%%%%"`)
		}
		value, err := sp.value(s[i])
		if err != nil {
			return "", err
		}
		b.WriteString(value)
	}
	return b.String(), nil
}

func (sp Specifiers) value(c byte) (string, error) {
	prefix, instance, _ := strings.Cut(strings.TrimSuffix(sp.Unit, ".service"), "@")
	switch c {
	case '%':
		return "%", nil
	case 'n':
		return sp.Unit, nil
	case 'N':
		return strings.TrimSuffix(sp.Unit, ".service"), nil
	case 'p':
		return prefix, nil
	case 'i':
		return instance, nil
	case 'P':
		return unescapeName(prefix), nil
	case 'I':
		return unescapeName(instance), nil
	case 'H':
		return sp.Hostname, nil
	case 'l':
		short, _, _ := strings.Cut(sp.Hostname, ".")
		return short, nil
	case 'm':
		return sp.MachineID, nil
	case 'b':
		return sp.BootID, nil
	case 'u', 'U', 'g', 'G', 'h':
		return userValue(c)
	case 'v':
		var u unix.Utsname
		if err := unix.Uname(&u); err != nil {
			return "", err
		}
		return unix.ByteSliceToString(u.Release[:]), nil
	case 'a':
		if runtime.GOARCH == "amd64" {
			return "x86-64", nil
		}
		return runtime.GOARCH, nil
	case 'q', 'A', 'B', 'M', 'o', 'w', 'W', 'c', 'd', 'D', 'f', 'j', 'J', 'r', 'R', 's', 'y', 'Y':
		return "", fmt.Errorf(`specifier "%%%c" is not supported`, c)
	}
	if dir, ok := directories[c]; ok {
		return dir, nil
	}
	return "", fmt.Errorf(`unknown specifier "%%%c"; a literal percent sign is "%%%%"`, c)
}

var directories = map[byte]string{
	't': "/run", 'S': "/var/lib", 'C': "/var/cache", 'L': "/var/log", 'E': "/etc", 'T': "/tmp", 'V': "/var/tmp",
}

// unescapeName undoes what systemd-escape does to a name.
func unescapeName(s string) string {
	var b strings.Builder
	for i := 0; i < len(s); i++ {
		var hex byte
		switch {
		case s[i] == '-':
			b.WriteByte('/')
		case s[i] == '\\' && len(s) >= i+4 && s[i+1] == 'x' && scanHex(s[i+2:i+4], &hex):
			b.WriteByte(hex)
			i += 3
		default:
			b.WriteByte(s[i])
		}
	}
	return b.String()
}

func scanHex(s string, out *byte) bool {
	_, err := fmt.Sscanf(s, "%02x", out)
	return err == nil
}

func userValue(c byte) (string, error) {
	u, err := user.Current()
	if err != nil {
		return "", err
	}
	switch c {
	case 'u':
		return u.Username, nil
	case 'U':
		return u.Uid, nil
	case 'G':
		return u.Gid, nil
	case 'h':
		return u.HomeDir, nil
	}
	g, err := user.LookupGroupId(u.Gid)
	if err != nil {
		return fmt.Sprint(os.Getgid()), nil // a group without a name is named by its number
	}
	return g.Name, nil
}
