package file

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/size"
)

func linkType() *engine.Type {
	return engine.Define(engine.Spec[linkArgs, linkState, linkResults]{
		Name: "upload_link",
		Doc: "Measures whether the link of this machine is the bottleneck for an upload to several hosts. It sends up to 21 MiB of random data to " +
			"the first host, and if that is slow, to all at once. A small file needs no measurement. A run keeps the answer of its plan.",
		Effect: engine.Read, Where: engine.Controller, Retryable: true, Usual: engine.Usual{Seconds: 0.1},
		Observe: observeLink, Report: reportLink, Plan: planLink,
	})
}

type linkArgs struct {
	Path  string   `play:"path,required,abspath,nosecret" doc:"The file on this machine."`
	Hosts []string `play:"hosts,required,nosecret" doc:"The names of the hosts that need the file."`
}

type linkResults struct {
	IsSlow bool `play:"slow" doc:"Whether the link carries less than 60 MB a second, and the first host gets the file at least 10 seconds earlier if it is sent only there."`
}

// linkState is zero if nothing was measured.
type linkState struct {
	IsFast     bool    `json:"fast,omitempty"` // too fast to measure the rest. A resume keeps this answer too
	Rate       float64 `json:"rate"`           // in bytes a second, to all hosts together
	SecondsOne float64 `json:"seconds_one"`    // that the file takes to one host
	SecondsAll float64 `json:"seconds_all"`
	Failure    string  `json:"failure,omitempty"` // why it could not be measured
}

const (
	// fastLink is half of a gigabit link, in bytes a second. Hosts hardly copy from each other much faster.
	fastLink   = 60e6
	leastGain  = 10 * time.Second
	leastBytes = 8 << 20 // of a file that is worth a measurement, after compression
)

const measuredLink engine.Decision[linkState] = "upload_link"

func (s linkState) isSlow() bool {
	return s.Rate < fastLink && s.SecondsAll-s.SecondsOne >= leastGain.Seconds()
}

// observeLink never fails, because the upload does not depend on it, and reports a host that cannot be reached.
func observeLink(ctx context.Context, l engine.Look, a linkArgs) (linkState, error) {
	subject := fmt.Sprint(a.Hosts)
	if earlier, isDecided := measuredLink.Get(l, subject); isDecided || len(a.Hosts) < 2 {
		return earlier, nil
	}
	s, err := measureLink(ctx, l, a)
	if err != nil {
		s = linkState{Failure: prose.OneLine(err.Error())}
	}
	if s != (linkState{}) {
		measuredLink.Set(l, subject, s)
	}
	return s, ctx.Err()
}

func measureLink(ctx context.Context, l engine.Look, a linkArgs) (s linkState, err error) {
	bytes, err := estimateSent(a.Path)
	if err != nil || bytes < leastBytes {
		return s, err
	}
	l.Say("measuring the link to %s", a.Hosts[0])
	// Above this rate, the copies for the other hosts cannot take long enough.
	enough := min(fastLink, bytes*float64(len(a.Hosts)-1)/leastGain.Seconds())
	sendTo := func(hosts []string) sender {
		return func(bytes int) (time.Duration, error) { return timeSending(ctx, l, hosts, bytes) }
	}
	one, err := measureRate(sendTo(a.Hosts[:1]), enough)
	if err != nil || one >= enough {
		return linkState{IsFast: true}, err
	}
	each, err := measureRate(sendTo(a.Hosts), enough)
	return linkState{Rate: each * float64(len(a.Hosts)), SecondsOne: bytes / one, SecondsAll: bytes / each}, err
}

// estimateSent returns how many bytes an upload of the file sends, from the compression of samples.
func estimateSent(path string) (float64, error) {
	const samples, sampleSize = 16, 256 << 10
	file, err := os.Open(path)
	if err != nil {
		return 0, err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil || info.Size() < leastBytes {
		return 0, err
	}
	encoder, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1))
	if err != nil {
		return 0, err
	}
	defer encoder.Close()
	sample, packed := make([]byte, sampleSize), 0
	for i := range int64(samples) {
		if _, err := file.ReadAt(sample, i*info.Size()/samples); err != nil && !errors.Is(err, io.EOF) {
			return 0, err
		}
		packed += len(encoder.EncodeAll(sample, nil))
	}
	return float64(info.Size()) * float64(packed) / (samples * sampleSize), nil
}

// sender sends so many bytes to each of some hosts, and returns how long that took.
type sender func(bytes int) (time.Duration, error)

// measureRate returns the bytes a second that each host gets. The amount grows until its time stands out from that of the
// round trip, or the rate is enough even with the round trip.
func measureRate(send sender, enough float64) (rate float64, err error) {
	const first, last, longEnough = 256 << 10, 16 << 20, 300 * time.Millisecond
	roundTrip, err := send(16)
	for bytes := first; err == nil && bytes <= last; bytes *= 4 {
		var took time.Duration
		took, err = send(bytes)
		sending := max(took-roundTrip, time.Microsecond)
		rate = float64(bytes) / sending.Seconds()
		if sending > longEnough || float64(bytes)/took.Seconds() >= enough {
			break
		}
	}
	return rate, err
}

func timeSending(ctx context.Context, l engine.Look, hosts []string, bytes int) (time.Duration, error) {
	data := make([]byte, bytes)
	_, _ = rand.Read(data) // it never fails
	began := time.Now()
	errs := lists.MapParallel(hosts, func(host string) error {
		r, err := l.At(ctx, host)
		if err == nil {
			_, err = r.Query(ctx, conn.Command{Argv: []string{"wc", "-c"}, Stdin: data, Unaffected: true})
		}
		return err
	})
	return time.Since(began), errors.Join(errs...)
}

func reportLink(_ linkArgs, s linkState) linkResults { return linkResults{IsSlow: s.isSlow()} }

func planLink(_ engine.Planning, a linkArgs, s linkState) (engine.Planned, linkResults) {
	if s.Failure != "" {
		return engine.Planned{Summary: "the link could not be measured, so it does not count as slow: " + s.Failure, Evidence: true}, linkResults{}
	}
	if s.Rate == 0 {
		return engine.Planned{Summary: "whether the link is the bottleneck"}, linkResults{}
	}
	const text = "the link carries %s a second, so the file takes about %.0fs to %s alone, and %.0fs to all hosts"
	summary := fmt.Sprintf(text, size.Format(int64(s.Rate)), s.SecondsOne, a.Hosts[0], s.SecondsAll)
	return engine.Planned{Summary: summary, Evidence: s.isSlow()}, reportLink(a, s)
}
