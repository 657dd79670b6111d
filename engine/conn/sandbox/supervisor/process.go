//go:build linux

package supervisor

import (
	"bufio"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"os/user"
	"path"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/etcdplay/etcdplay/engine/conn/internal/program"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox/internal/unitfile"
)

// process is a child of the supervisor, the leader of its own process group.
type process struct {
	pid         int
	command     unitfile.Command
	isMain      bool
	ended       chan struct{}       // closed when the process has ended
	afterReload func(result string) // nil unless the process is from ExecReload=
}

// runCommands runs commands one after the other, as control processes or, for ExecStart= of a
// oneshot service, as main processes. It calls done with the result of the first one that
// fails, or "success".
func (s *service) runCommands(commands []unitfile.Command, done func(result string)) {
	s.queue, s.queueDone = commands, done
	s.runNextCommand("success")
}

func (s *service) runNextCommand(result string) {
	if result != "success" || len(s.queue) == 0 {
		done := s.queueDone
		s.queue, s.queueDone = nil, nil
		done(result)
		return
	}
	c := s.queue[0]
	s.queue = s.queue[1:]
	main := s.state == starting
	p, err := s.launch(c, main)
	if err != nil {
		s.logf(3, "%s: Failed to execute %s: %v", s.name, c.Path, err)
		if c.IgnoreFailure {
			s.runNextCommand("success")
			return
		}
		s.exitStatus = 203
		s.runNextCommand("exit-code")
		return
	}
	s.control = p
	if main {
		s.mainPID = p.pid
	}
}

// launch starts a command of the unit. Its output goes to the journal, and afterProcessEnded
// is called when it has ended.
func (s *service) launch(c unitfile.Command, main bool) (*process, error) {
	u := s.unit.svc
	env, err := s.buildEnvironment()
	if err != nil {
		return nil, err
	}
	argv, err := c.Expand(env)
	if err != nil {
		return nil, err
	}
	if len(argv) == 0 {
		return nil, errors.New("the command is empty after its variables were expanded")
	}
	file, argv, err := s.findCommand(c, argv, main)
	if err != nil {
		return nil, err
	}
	dir, err := s.machine.root.Resolve(cmp.Or(u.WorkingDirectory, "/"))
	if err != nil {
		return nil, err
	}
	out, in, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	cmd := exec.Cmd{
		Path: file, Args: argv, Env: env, Dir: dir, Stdout: in, Stderr: in,
		SysProcAttr: &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL},
	}
	if err = startWithMask(&cmd, int(u.UMask)); err != nil {
		in.Close()
		out.Close()
		return nil, err
	}
	p := &process{pid: cmd.Process.Pid, command: c, isMain: main, ended: make(chan struct{})}
	s.groups[p.pid] = true
	setLimit(p.pid, u.LimitNOFILE)
	mark, told := "\x00"+rand.Text(), make(chan struct{})
	go s.recordOutput(out, p.pid, s.invocation, mark, told)
	go func() {
		// The error only repeats ProcessState.
		_ = cmd.Wait()
		close(p.ended)
		// Its last output has to be in the journal before its end is reported, even if other
		// processes still hold the pipe. recordOutput reads up to the mark. If it has already
		// closed the pipe, the write fails, which does no harm.
		_, _ = in.WriteString("\n" + mark + "\n")
		in.Close()
		<-told
		s.sendToLoop(func() { s.afterProcessEnded(p, cmd.ProcessState.Sys().(syscall.WaitStatus)) })
	}()
	return p, nil
}

// findCommand returns the program on this machine for a command of the unit, and its arguments.
func (s *service) findCommand(c unitfile.Command, argv []string, main bool) (file string, mapped []string, err error) {
	if s.machine.twin == nil {
		file, err = s.machine.findProgram(c.Path)
		return file, s.machine.mapScript(argv), err
	}
	file, mapped, err = s.machine.foreignCommand(c, argv, main)
	if file != "" || err != nil {
		return file, mapped, err
	}
	if main {
		return "", nil, fmt.Errorf("a rehearsal does not run %s", c.Path)
	}
	s.logf(6, "%s: %s is not run in a rehearsal.", s.name, c.Path)
	file, err = exec.LookPath("true")
	return file, []string{"true"}, err
}

// startWithMask starts cmd with the umask. It changes the umask of this whole process for a
// moment. That does no harm: the files that this process creates for hosts get their modes by
// chmod.
func startWithMask(cmd *exec.Cmd, mask int) error {
	if mask == 0o022 {
		return cmd.Start()
	}
	old := unix.Umask(mask)
	defer unix.Umask(old)
	return cmd.Start()
}

// setLimit sets RLIMIT_NOFILE of a process that has just started. Without privileges, the
// limit cannot be higher than the hard limit of this process.
func setLimit(pid int, n uint64) {
	if n == 0 {
		return
	}
	var own unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &own); err != nil {
		return
	}
	n = min(n, own.Max)
	// If the process has ended already, its limit does not matter.
	_ = unix.Prlimit(pid, unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: n, Max: n}, nil)
}

// buildEnvironment returns the environment of a process of the unit: systemd's own variables,
// then Environment=, then the files of EnvironmentFile=.
func (s *service) buildEnvironment() ([]string, error) {
	u := s.unit.svc
	env := []string{"PATH=" + program.Path, "LANG=C.UTF-8", "INVOCATION_ID=" + s.invocation}
	if u.User != "" {
		if me, err := user.Current(); err == nil {
			env = append(env, "USER="+me.Username, "LOGNAME="+me.Username, "HOME="+me.HomeDir, "SHELL=/bin/sh")
		}
	}
	if len(u.RuntimeDirectory) > 0 {
		env = append(env, "RUNTIME_DIRECTORY=/run/"+strings.Join(u.RuntimeDirectory, ":/run/"))
	}
	env = append(env, u.Environment...)
	for _, f := range u.EnvironmentFiles {
		more, err := s.readEnvironment(f)
		if err != nil {
			return nil, err
		}
		env = append(env, more...)
	}
	env = append(env, s.machine.environment()...)
	if s.mainPID > 0 {
		env = append(env, "MAINPID="+strconv.Itoa(s.mainPID))
	}
	if u.NotifyAccess == "none" {
		return env, nil
	}
	if s.notify == nil {
		n, err := newNotifier(s)
		if err != nil {
			return nil, err
		}
		s.notify = n
	}
	return append(env, "NOTIFY_SOCKET="+s.notify.name), nil
}

// readEnvironment returns the variables in the files of one EnvironmentFile=.
func (s *service) readEnvironment(f unitfile.EnvironmentFile) (env []string, err error) {
	files := []string{f.Path}
	if strings.ContainsAny(f.Path, "*?[") {
		files = nil
		infos, err := s.machine.root.ReadDir(context.Background(), path.Dir(f.Path))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		for _, i := range infos {
			if fits, _ := path.Match(f.Path, i.Path); fits {
				files = append(files, i.Path)
			}
		}
	}
	for _, file := range files {
		content, err := s.machine.root.ReadFile(context.Background(), file, 1<<20)
		if errors.Is(err, fs.ErrNotExist) && f.Optional {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("environment file: %w", err)
		}
		more, err := unitfile.ReadEnvironment(string(content))
		if err != nil && s.machine.twin == nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		env = append(env, more...)
	}
	return env, nil
}

// maxLine is the length in bytes at which the journal breaks a line.
const maxLine = 48 << 10

// recordOutput writes the output of a process to the journal, until every process has closed
// the pipe. launch writes a line break and the mark as a line when the process has ended. Once
// recordOutput has read that, it closes told.
func (s *service) recordOutput(out io.ReadCloser, pid int, invocation, mark string, told chan struct{}) {
	defer out.Close()
	tell := sync.OnceFunc(func() { close(told) })
	defer tell()
	add := func(text string) {
		priority := 6
		if len(text) >= 3 && text[0] == '<' && text[2] == '>' && text[1] >= '0' && text[1] <= '7' {
			priority, text = int(text[1]-'0'), text[3:]
		}
		s.machine.journal.add(s.name, journalRecord{Time: time.Now(), Priority: priority, PID: pid, Message: text, Start: invocation})
	}
	r := bufio.NewReaderSize(out, maxLine)
	empty := false // the line before was empty, perhaps from the line break before the mark
	for {
		line, err := r.ReadSlice('\n')
		text := strings.TrimRight(string(line), "\r\n")
		if empty && text != mark {
			add("")
		}
		empty = text == "" && err == nil
		switch text {
		case mark:
			tell()
		case "": // written with the next line, unless that is the mark
		default:
			add(text)
		}
		if err != nil && !errors.Is(err, bufio.ErrBufferFull) {
			return
		}
	}
}
