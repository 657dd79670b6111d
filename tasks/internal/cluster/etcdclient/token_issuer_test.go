package etcdclient

import (
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

func TestTokenOfOtherCluster(t *testing.T) {
	for issuer, want := range map[uint64]string{0xa: "token", 0xb: ""} {
		var shared sharedToken
		shared.expect("0A")
		shared.noteIssuer(&pb.AuthenticateResponse{Header: &pb.ResponseHeader{ClusterId: issuer}, Token: "token"})
		shared.write("target", "token")
		if got, _ := shared.Read(); got != want {
			t.Errorf("cluster %x: got the shared token %q, want %q", issuer, got, want)
		}
	}
}
