package scripttest

import (
	"fmt"
	"os"
	"strings"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/etcdplay/etcdplay/engine/s3test"
)

type s3Key struct{}

// s3 is a genuine S3 server with the bucket "backups". Its objects are files below $S3_DIR.
func s3(ts *testscript.TestScript, neg bool, args []string) {
	if len(args) == 0 || neg {
		ts.Fatalf("usage: s3 start [tls], s3 fail FIELD=VALUE…, s3 heal")
	}
	server, _ := ts.Value(s3Key{}).(**s3test.Server)
	switch args[0] {
	case "start":
		s, err := s3test.Start(s3test.Options{TLS: len(args) > 1 && args[1] == "tls"})
		ts.Check(err)
		*server = s
		ts.Defer(func() {
			if err := s.Close(); err != nil {
				ts.Logf("ending the S3 server: %v", err)
			}
		})
		for _, v := range append(s3test.Env(), "S3="+s.URL, "S3_CA="+s.CAFile, "S3_DIR="+s.Dir+"/"+s3test.Bucket, "S3_REGION="+s3test.Region) {
			name, value, _ := strings.Cut(v, "=")
			ts.Setenv(name, value)
		}
	case "fail":
		f, err := s3test.ParseFault(args[1:])
		ts.Check(err)
		(*server).Fail(f)
	case "heal":
		(*server).Heal()
	default:
		ts.Fatalf("unknown command: s3 %s", args[0])
	}
}

// hasS3 is the condition [s3].
func hasS3() (bool, error) {
	has := os.Getenv(s3test.Variable) != ""
	if !has && os.Getenv("ETCDPLAY_NOSKIP") == "1" {
		return false, fmt.Errorf("%s is needed, since ETCDPLAY_NOSKIP is 1", s3test.Variable)
	}
	return has, nil
}
