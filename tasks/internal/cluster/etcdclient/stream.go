package etcdclient

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"strconv"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

// Stream sends one request on a new gRPC stream, with the metadata of ctx, and gives each answer to receive while its
// bytes arrive. receive must read the answer to its end. Stream returns only with an error. It does not
// decode the answers, so it is only for reads, and receive must check the cluster ID of each answer.
//
// It uses HTTP/2 directly, on a connection of its own, because gRPC's client keeps a message in memory until it is
// complete. One answer of a watch can have a thousand revisions, or 2 GiB.
func (a *Cluster) Stream(ctx context.Context, endpoint, method string, message proto.Message, receive func(answer io.Reader) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	request, err := newStreamRequest(ctx, endpoint, method, message)
	if err != nil {
		return err
	}
	connection, err := a.connectHTTP2(ctx, request.URL)
	if err != nil {
		return ExplainTLS(err, a.Look.Cluster.TLS)
	}
	defer connection.Close()
	response, err := connection.RoundTrip(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s answers a gRPC request with %s", endpoint, response.Status)
	}
	return readAnswers(response, receive)
}

func newStreamRequest(ctx context.Context, endpoint, method string, message proto.Message) (*http.Request, error) {
	encoded, err := proto.Marshal(message)
	if err != nil {
		return nil, err
	}
	prefix := binary.BigEndian.AppendUint32([]byte{uncompressed}, uint32(len(encoded)))
	// The body never ends, because etcd's gRPC proxy ends a stream whose client has stopped sending.
	silence, _ := io.Pipe()
	context.AfterFunc(ctx, func() { _ = silence.Close() }) // that cannot fail
	body := struct {
		io.Reader
		io.Closer
	}{io.MultiReader(bytes.NewReader(append(prefix, encoded...)), silence), silence}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, endpoint, body)
	if err != nil {
		return nil, err
	}
	request.URL.Path = method
	request.Header.Set("Content-Type", "application/grpc")
	request.Header.Set("Te", "trailers")
	outgoing, _ := metadata.FromOutgoingContext(ctx)
	maps.Copy(request.Header, outgoing)
	return request, nil
}

// uncompressed is the first byte of a gRPC message. Its length follows in four bytes.
const uncompressed = 0

func (a *Cluster) connectHTTP2(ctx context.Context, to *url.URL) (*http.ClientConn, error) {
	transport := &http.Transport{Protocols: new(http.Protocols), DisableCompression: true}
	transport.DialContext = func(ctx context.Context, _, addr string) (net.Conn, error) { return a.Dial(ctx, addr) }
	if to.Scheme != "https" {
		transport.Protocols.SetUnencryptedHTTP2(true)
		return transport.NewClientConn(ctx, to.Scheme, net.JoinHostPort(to.Hostname(), cmp.Or(to.Port(), "80")))
	}
	config, err := a.ConfigureTLS(ctx, to.Hostname())
	if err != nil {
		return nil, err
	}
	transport.TLSClientConfig = config
	transport.Protocols.SetHTTP2(true)
	return transport.NewClientConn(ctx, to.Scheme, net.JoinHostPort(to.Hostname(), cmp.Or(to.Port(), "443")))
}

func readAnswers(response *http.Response, receive func(io.Reader) error) error {
	body := bufio.NewReader(response.Body)
	for {
		var prefix [5]byte
		_, err := io.ReadFull(body, prefix[:])
		switch {
		case err == io.EOF:
			return readStreamStatus(response)
		case err != nil:
			return err
		case prefix[0] != uncompressed:
			return errors.New("the member has compressed an answer, which was not asked for")
		}
		answer := &answerReader{io.LimitedReader{R: body, N: int64(binary.BigEndian.Uint32(prefix[1:]))}}
		if err := receive(answer); err != nil {
			return err
		}
	}
}

// answerReader returns io.EOF only after a complete answer, so that nobody takes a part of one for the whole.
type answerReader struct{ rest io.LimitedReader }

func (r *answerReader) Read(p []byte) (int, error) {
	n, err := r.rest.Read(p)
	if err == io.EOF && r.rest.N > 0 {
		return n, io.ErrUnexpectedEOF
	}
	return n, err
}

// readStreamStatus returns why the server has ended a stream. Without any answer, the status is in the header.
func readStreamStatus(response *http.Response) error {
	read := func(name string) string { return cmp.Or(response.Trailer.Get(name), response.Header.Get(name)) }
	code, err := strconv.Atoi(read("Grpc-Status"))
	if err != nil || codes.Code(code) == codes.OK {
		return errors.New("the member has ended the stream")
	}
	text, err := url.PathUnescape(read("Grpc-Message"))
	if err != nil {
		text = read("Grpc-Message")
	}
	return status.Error(codes.Code(code), text)
}
