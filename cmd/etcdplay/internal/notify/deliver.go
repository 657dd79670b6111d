package notify

import (
	"bytes"
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"strconv"
	"syscall"
	"time"
)

// limits bound the delivery of a notice.
type limits struct {
	attempt time.Duration   // for one attempt
	pauses  []time.Duration // between attempts, of which there is one more
	told    time.Duration   // for all pauses that the server asks for; their attempts are not counted
}

// usual gives up after about 20 seconds, and waits a minute more if the server asks for that.
var usual = limits{attempt: 5 * time.Second, pauses: []time.Duration{time.Second, 3 * time.Second}, told: time.Minute}

// laterError is an answer with Retry-After.
type laterError struct {
	error
	wait time.Duration
}

// deliver sends body to a URL, again if that can help. Its error does not show the URL, nor its
// host.
func (l limits) deliver(url string, body []byte) error {
	client := &http.Client{
		Transport:     &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true, ForceAttemptHTTP2: true},
		CheckRedirect: checkRedirect,
		Timeout:       l.attempt,
	}
	for attempts := 1; ; attempts++ {
		again, err := post(client, url, body)
		later, isTold := errors.AsType[*laterError](err)
		var pause time.Duration
		switch {
		case err == nil || !again:
			return err
		case isTold && later.wait > l.told:
			return fmt.Errorf("%w, and asks to wait for another %s", err, later.wait)
		case isTold:
			pause, l.told = later.wait, l.told-later.wait
		case len(l.pauses) == 0:
			return fmt.Errorf("%w, %d times", err, attempts)
		default:
			pause, l.pauses = l.pauses[0], l.pauses[1:]
		}
		time.Sleep(pause + rand.N(pause/2+1)) // the runs of a fleet must not try again in step
	}
}

// parseRetryAfter returns the wait that the header names, in seconds or as a date; 0 if it names none.
func parseRetryAfter(header string, now time.Time) time.Duration {
	if seconds, err := strconv.ParseUint(header, 10, 31); err == nil {
		return time.Duration(seconds) * time.Second
	}
	if at, err := http.ParseTime(header); err == nil && at.After(now) {
		return at.Sub(now).Truncate(time.Second) + time.Second
	}
	return 0
}

// checkRedirect follows a redirect only if it sends the same notice to the same server: another
// one is nobody whom the inventory names.
func checkRedirect(to *http.Request, before []*http.Request) error {
	first := before[0]
	if to.Method != first.Method || to.URL.Host != first.URL.Host || to.URL.Scheme != first.URL.Scheme || len(before) > 3 {
		return http.ErrUseLastResponse
	}
	return nil
}

// post makes one attempt. again is whether another one can help.
func post(client *http.Client, url string, body []byte) (again bool, err error) {
	req, err := http.NewRequest(http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		return false, errors.New("the URL is not valid")
	}
	req.Header.Set("User-Agent", "etcdplay")
	req.Header.Set("Content-Type", "text/plain; charset=utf-8")
	if json.Valid(body) {
		req.Header.Set("Content-Type", "application/json")
	}
	resp, err := client.Do(req)
	if err != nil {
		return true, errors.New(reasonOf(err, client.Timeout))
	}
	defer resp.Body.Close()
	_, _ = io.CopyN(io.Discard, resp.Body, 1<<16) // some servers expect that their answer is read
	switch code := resp.StatusCode; {
	case code < 300:
		return false, nil
	case code < 400:
		return false, fmt.Errorf("the server redirects to another address (%d), which is not followed", code)
	default:
		again = code >= 500 || code == http.StatusTooManyRequests || code == http.StatusRequestTimeout
		err := fmt.Errorf("the server answered %d %s", code, http.StatusText(code))
		if wait := parseRetryAfter(resp.Header.Get("Retry-After"), time.Now()); wait > 0 {
			err = &laterError{err, wait}
		}
		return again, err
	}
}

// reasonOf says why there was no answer. The texts of err itself have the URL or its host.
func reasonOf(err error, limit time.Duration) string {
	var (
		timeout  net.Error
		errno    syscall.Errno
		ofServer = "the server"
	)
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "proxyconnect" {
		ofServer = "the proxy"
	}
	switch {
	case errors.As(err, &timeout) && timeout.Timeout(), errors.Is(err, context.DeadlineExceeded):
		return fmt.Sprintf("no answer within %s", limit)
	case errors.As(err, new(*net.DNSError)):
		return "the name of " + ofServer + " was not found"
	case errors.As(err, &errno):
		return "cannot connect to " + ofServer + ": " + errno.Error()
	case errors.As(err, new(x509.HostnameError)):
		return "the certificate of " + ofServer + " is for another name"
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return "the certificate of " + ofServer + " is signed by an unknown CA"
	case errors.As(err, new(x509.CertificateInvalidError)):
		return "the certificate of " + ofServer + " is not valid"
	case errors.Is(err, http.ErrSchemeMismatch):
		return ofServer + " does not speak TLS"
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return ofServer + " closed the connection"
	}
	return "the connection to " + ofServer + " failed"
}
