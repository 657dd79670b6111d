package drill

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// record is what the judge reads of a line of --json.
type record struct {
	Level   string `json:"@level"`
	Message string `json:"@message"`
	Type    string `json:"type"`
	Run     string `json:"run"`
	Plan    struct{ Needed bool }
	Changed bool
	Place   string  `json:"place"`
	Status  string  `json:"status"`
	After   *budget `json:"quorum_after"`
	Failure struct {
		Task, Host, Cause string
	} `json:"failure"`
	Diagnostic struct {
		Detail string
	} `json:"diagnostic"`
	Outputs lossOutputs     `json:"outputs"`
	Raw     json.RawMessage `json:"data"`
	Data    data            `json:"-"`
}

// data is the data of the records verdict, finding, repair_step and repair_end.
type data struct {
	Number int
	finding
	Quorum            budget
	Playbook, Command string
	Result            string
	Findings          []finding
	foreseenLoss
}

type budget struct {
	Known              bool
	Healthy, Tolerates int
}

type finding struct {
	Code, Level, Need string
	Cause, Cure       string
	Hosts, Clues      []string
	Commands          []string
	Remedies          []remedy
}

type remedy struct {
	Command, Playbook string
	Manual            bool
	foreseenLoss
}

// operate runs etcdplay at a terminal, and calls each for every record. The exit code of etcdplay is no error.
func (d *Drill) operate(ctx context.Context, args []string, each func(record)) error {
	_, err := d.converse(ctx, args, func(line []byte, _ *os.Process) {
		r, ok := parseRecord(line)
		if !ok {
			d.Logf("not a record: %s", line)
			return
		}
		d.logRecord(r)
		each(r)
	})
	return err
}

func parseRecord(line []byte) (r record, ok bool) {
	if json.Unmarshal(line, &r) != nil {
		return r, false
	}
	// The same name has another type in some records, such as findings in a verdict. The rest is read all the same.
	_ = json.Unmarshal(r.Raw, &r.Data)
	return r, true
}

// answer is what a command has printed.
type answer struct {
	stdout, stderr string
	code           int // -1 if it was killed
}

// converse runs etcdplay at a terminal, types each confirmation that it asks for, and calls each for every line of stdout.
//
// The pipe for the lines is as small as can be. So while each observes the cluster at the
// beginning of a step, etcdplay is held up in printing the plan, and has changed nothing yet.
func (d *Drill) converse(ctx context.Context, args []string, each func([]byte, *os.Process)) (a answer, err error) {
	keyboard, stdin, err := OpenTerminal()
	if err != nil {
		return a, err
	}
	defer keyboard.Close()
	defer stdin.Close()
	records, stdout, err := os.Pipe()
	if err != nil {
		return a, err
	}
	defer records.Close()
	defer stdout.Close()
	if _, err := unix.FcntlInt(stdout.Fd(), unix.F_SETPIPE_SZ, os.Getpagesize()); err != nil {
		return a, err
	}
	screen := &typist{keyboard: keyboard}
	cmd := d.command(ctx, args...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = stdin, stdout, screen, 5*time.Second
	d.Logf("$ etcdplay %s", strings.Join(args, " "))
	if err := cmd.Start(); err != nil {
		return a, err
	}
	stdout.Close()
	defer context.AfterFunc(ctx, func() { records.Close() })() // a child of the program may keep its end open

	var printed strings.Builder
	lines := bufio.NewReaderSize(records, 256)
	for {
		line, err := lines.ReadBytes('\n')
		if err != nil {
			break
		}
		printed.Write(line)
		each(line, cmd.Process)
	}
	err = cmd.Wait()
	a = answer{stdout: printed.String(), stderr: screen.all.String(), code: cmd.ProcessState.ExitCode()}
	for _, q := range screen.asked {
		d.Logf("asked: %s\ntyped: %s", q.text, q.typed)
		d.questions, d.result.Typed = append(d.questions, q), append(d.result.Typed, q.typed)
	}
	if rest := bytes.TrimSpace(screen.shown); len(rest) > 0 {
		d.Logf("stderr: %s", rest)
	}
	if ctx.Err() != nil {
		return a, fmt.Errorf("etcdplay %s: %w", args[0], context.Cause(ctx))
	}
	if _, exited := errors.AsType[*exec.ExitError](err); exited {
		return a, nil
	}
	return a, err
}

// logRecord logs what a person needs of a record to see why a drill has failed.
func (d *Drill) logRecord(r record) {
	switch {
	case r.Type == "finding" && r.Data.Level != "note" && r.Data.Code != "":
		var text strings.Builder
		text.WriteString(fmt.Sprintf("finding %s: %s", r.Data.Code, r.Message))
		for _, clue := range r.Data.Clues {
			text.WriteString("\n  " + clue)
		}
		if r.Data.Need != "" {
			text.WriteString(fmt.Sprintf("\n  need %s on %v", r.Data.Need, r.Data.Hosts))
		}
		for _, remedy := range r.Data.Remedies {
			text.WriteString(fmt.Sprintf("\n  %s (manual: %t)", remedy.Command, remedy.Manual))
		}
		d.Logf("%s", text.String())
	case r.Type == "repair_step":
		d.Logf("step: %s", r.Data.Command)
	case r.Failure.Cause != "":
		d.Logf("%s: %s\n%s %s: %s", r.Type, r.Message, r.Failure.Task, r.Failure.Host, r.Failure.Cause)
	case r.Level == "error", r.Type == "verdict", r.Type == "summary", r.Type == "repair_end":
		d.Logf("%s: %s\n%s", r.Type, r.Message, r.Diagnostic.Detail)
	}
}

var prompt = regexp.MustCompile(`(?s)^(.*)To continue, type "?([^\n"]*)"?: $`)

// typist reads what etcdplay shows, and types what it is asked to.
type typist struct {
	keyboard io.Writer
	all      strings.Builder
	shown    []byte     // since the last question
	asked    []question // the typed confirmations
}

func (t *typist) Write(p []byte) (int, error) {
	t.all.Write(p)
	t.shown = append(t.shown, p...)
	typed := "yes"
	if found := prompt.FindSubmatch(t.shown); found != nil {
		typed = string(found[2])
		t.asked = append(t.asked, question{text: strings.TrimSpace(string(found[1])), typed: typed})
	} else if !bytes.HasSuffix(t.shown, []byte("Type yes to continue: ")) {
		return len(p), nil
	}
	t.shown = nil
	_, err := fmt.Fprintln(t.keyboard, typed)
	return len(p), err
}

// OpenTerminal opens a pseudo-terminal: the end to type into, and that of a program.
func OpenTerminal() (keyboard, stdin *os.File, err error) {
	if keyboard, err = os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0); err != nil {
		return nil, nil, err
	}
	n, err := unix.IoctlGetInt(int(keyboard.Fd()), unix.TIOCGPTN)
	if err == nil {
		err = unix.IoctlSetPointerInt(int(keyboard.Fd()), unix.TIOCSPTLCK, 0)
	}
	if err == nil {
		stdin, err = os.OpenFile(fmt.Sprint("/dev/pts/", n), os.O_RDWR|unix.O_NOCTTY, 0)
	}
	if err != nil {
		return nil, nil, errors.Join(err, keyboard.Close())
	}
	return keyboard, stdin, nil
}
