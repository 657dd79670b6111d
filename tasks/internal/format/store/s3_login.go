package store

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"gopkg.in/ini.v1"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/input"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/secret"
)

// logIn returns the credentials that s names. They are never asked of a machine's metadata service:
// clouds answer there for whatever runs on the machine, and other networks have something else there.
func logIn(s *engine.S3) *credentials.Credentials {
	var p credentials.Provider
	switch {
	case len(s.CredentialsCommand) > 0:
		p = &loginCommand{argv: s.CredentialsCommand}
	case usesVariables(s):
		p = &credentials.EnvAWS{}
	default: // without a name: the files of AWS
		p = &loginFile{credentials.FileAWSCredentials{Filename: s.CredentialsFile, Profile: s.Profile}}
	}
	remedy := "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or set credentials_file or credentials_command in the inventory"
	if s.Profile != "" {
		remedy = "put the keys into that profile, or correct profile in the inventory. A profile that assumes a role needs credentials_command"
	}
	return credentials.New(&checkedLogin{Provider: p, from: describeLogin(s), remedy: remedy})
}

// usesVariables reports whether the keys are those of the environment. What the inventory names comes first:
// the variables of a shell may be those of another account.
func usesVariables(s *engine.S3) bool {
	return s.CredentialsFile == "" && s.Profile == "" && (os.Getenv("AWS_ACCESS_KEY_ID") != "" || os.Getenv("AWS_SECRET_ACCESS_KEY") != "")
}

// describeLogin says where the credentials come from.
func describeLogin(s *engine.S3) string {
	profile := ""
	if s.Profile != "" {
		profile = fmt.Sprintf(" (profile %q)", s.Profile)
	}
	switch {
	case len(s.CredentialsCommand) > 0:
		return "the command " + s.CredentialsCommand[0]
	case s.CredentialsFile != "":
		return s.CredentialsFile + profile
	case usesVariables(s):
		return "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"
	}
	return "~/.aws/credentials" + profile
}

// loginError says that there are no credentials.
type loginError struct{ text string }

func (e *loginError) Error() string { return e.text }

// checkedLogin refuses incomplete credentials, which would be taken as a wish to log in without any.
type checkedLogin struct {
	credentials.Provider
	from, remedy string
	last         credentials.Value
	known        bool
}

// IsExpired is true a minute early, since requests take time.
func (c *checkedLogin) IsExpired() bool {
	return !c.known || !c.last.Expiration.IsZero() && time.Until(c.last.Expiration) < time.Minute
}

func (c *checkedLogin) RetrieveWithCredContext(cc *credentials.CredContext) (credentials.Value, error) {
	v, err := c.Provider.RetrieveWithCredContext(cc)
	if err == nil && (v.AccessKeyID == "" || v.SecretAccessKey == "") {
		err = errors.New("access key or secret key is missing")
	}
	if err != nil {
		return credentials.Value{}, &loginError{fmt.Sprintf("no credentials from %s: %v; %s", c.from, err, c.remedy)}
	}
	c.last, c.known = v, true
	return v, nil
}

func (c *checkedLogin) Retrieve() (credentials.Value, error) { return c.RetrieveWithCredContext(nil) }

// loginFile gets credentials from a file of AWS. Its errors do not quote the file, as those of the parser do.
type loginFile struct{ credentials.FileAWSCredentials }

func (f *loginFile) Retrieve() (credentials.Value, error) { return f.RetrieveWithCredContext(nil) }

func (f *loginFile) RetrieveWithCredContext(cc *credentials.CredContext) (credentials.Value, error) {
	name := cmp.Or(f.Filename, os.Getenv("AWS_SHARED_CREDENTIALS_FILE"), filepath.Join(os.Getenv("HOME"), ".aws", "credentials"))
	profile := cmp.Or(f.Profile, os.Getenv("AWS_PROFILE"), "default")
	text, err := input.Read(input.Settings, name)
	if errors.Is(err, input.ErrTooLarge) {
		return credentials.Value{}, err
	}
	if v, ok := findKeys(text, profile); ok {
		return v, nil
	}
	// The library also knows ~/.aws/config, credential_process and single sign-on.
	v, err := f.FileAWSCredentials.RetrieveWithCredContext(cc)
	if err == nil || errors.As(err, new(*fs.PathError)) || errors.As(err, new(*exec.ExitError)) {
		return v, err
	}
	for i, line := range strings.Split(string(text), "\n") {
		if line = strings.TrimSpace(line); !iniLine.MatchString(line) {
			return v, fmt.Errorf("line %d is neither NAME = VALUE nor [PROFILE] (it is not shown, because it may contain a secret)", i+1)
		}
	}
	if !strings.Contains(string(text), profile+"]") {
		return v, fmt.Errorf("it has no profile %q", profile)
	}
	return v, errors.New("it cannot be read as an AWS credentials file, or its credential_process has failed")
}

// findKeys returns the access keys that are written in a profile of a credentials file.
func findKeys(text []byte, profile string) (_ credentials.Value, ok bool) {
	file, err := ini.Load(text)
	if err != nil {
		return credentials.Value{}, false
	}
	keys := file.Section(profile).KeysHash()
	v := credentials.Value{
		AccessKeyID: keys["aws_access_key_id"], SecretAccessKey: keys["aws_secret_access_key"], SessionToken: keys["aws_session_token"],
		SignerType: credentials.SignatureV4,
	}
	return v, v.AccessKeyID != "" && v.SecretAccessKey != "" && keys["credential_process"] == ""
}

// iniLine matches a line that is empty, a comment, a section or a setting.
var iniLine = lazyregexp.New(`^(?:$|[#;]|\[.+\]|[^\["=:][^=:]*[=:])`)

// loginCommand gets credentials from a program that prints them like the credential_process of AWS.
type loginCommand struct{ argv []string }

func (*loginCommand) IsExpired() bool { return true } // checkedLogin knows it

func (c *loginCommand) Retrieve() (credentials.Value, error) { return c.RetrieveWithCredContext(nil) }

func (c *loginCommand) RetrieveWithCredContext(cc *credentials.CredContext) (v credentials.Value, err error) {
	ctx := context.Background()
	if cc != nil && cc.Context != nil {
		ctx = cc.Context
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute) // somebody may have to enter a passphrase
	defer cancel()
	var out, problem bytes.Buffer
	cmd := exec.CommandContext(ctx, c.argv[0], c.argv[1:]...)
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = &out, &problem, time.Second
	if err := cmd.Run(); err != nil {
		if line, _, _ := strings.Cut(strings.TrimSpace(problem.String()), "\n"); line != "" {
			return v, fmt.Errorf("%w: %s", err, secret.MaskFile(line))
		}
		return v, err
	}
	var said struct {
		Version                       int
		AccessKeyID                   string `json:"AccessKeyId"`
		SecretAccessKey, SessionToken string
		Expiration                    time.Time
	}
	if json.Unmarshal(out.Bytes(), &said) != nil || said.Version != 1 { // the error could show a secret
		return v, errors.New(`it did not print JSON such as {"Version": 1, "AccessKeyId": "…", "SecretAccessKey": "…"}`)
	}
	return credentials.Value{
		AccessKeyID: said.AccessKeyID, SecretAccessKey: said.SecretAccessKey, SessionToken: said.SessionToken,
		Expiration: said.Expiration, SignerType: credentials.SignatureV4,
	}, nil
}
