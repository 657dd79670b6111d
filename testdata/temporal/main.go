// Command temporal is a genuine Temporal server in one process, for the tests of fleets. It listens on one
// loopback address, on port 7233 and for the web interface on 8233, and calls nobody. It is a module of
// its own, since its dependencies are no part of the program's.
package main

import (
	"flag"
	"fmt"
	"os"
	"time"

	uiserver "github.com/temporalio/ui-server/v2/server"
	uiconfig "github.com/temporalio/ui-server/v2/server/config"
	uioptions "github.com/temporalio/ui-server/v2/server/server_options"
	"go.temporal.io/server/common/authorization"
	"go.temporal.io/server/common/cluster"
	"go.temporal.io/server/common/config"
	"go.temporal.io/server/common/dynamicconfig"
	"go.temporal.io/server/common/log"
	"go.temporal.io/server/common/membership/static"
	"go.temporal.io/server/common/primitives"
	"go.temporal.io/server/temporal"
)

type settings struct{ host, sqlite, postgres, cert, key, apiKey string }

const (
	port        = 7233
	clusterName = "active"
	// shortHistories is a namespace whose workflows are soon told to continue as new.
	shortHistories = "short"
)

func main() {
	var s settings
	flag.StringVar(&s.host, "host", "127.0.0.1", "loopback `ADDRESS`")
	flag.StringVar(&s.sqlite, "sqlite", "temporal.db", "`FILE` of the database")
	flag.StringVar(&s.postgres, "postgres", "", "`HOST:PORT` of a PostgreSQL that trusts its user postgres, instead")
	flag.StringVar(&s.cert, "cert", "", "`FILE` with the certificate for TLS")
	flag.StringVar(&s.key, "key", "", "`FILE` with its key")
	flag.StringVar(&s.apiKey, "api-key", "", "`KEY` that clients need; then there are neither schedules nor a web interface")
	flag.Parse()
	fmt.Fprintln(os.Stderr, serve(s))
	os.Exit(1)
}

// serve returns only if the server cannot be started.
func serve(s settings) error {
	if err := os.Setenv("TEMPORAL_VERSION_CHECK_DISABLED", "1"); err != nil {
		return err
	}
	stores, err := prepareStores(s)
	if err != nil {
		return err
	}
	address := fmt.Sprintf("%s:%d", s.host, port)
	c := &config.Config{Persistence: stores, Services: map[string]config.Service{}, ClusterMetadata: &cluster.Config{
		FailoverVersionIncrement: 10, MasterClusterName: clusterName, CurrentClusterName: clusterName,
		ClusterInformation: map[string]cluster.ClusterInformation{clusterName: {Enabled: true, InitialFailoverVersion: 1, RPCAddress: address}},
	}}
	c.Global.Membership = config.Membership{MaxJoinDuration: 30 * time.Second, BroadcastAddress: s.host}
	c.Global.TLS.Frontend.Server = config.ServerTLS{CertFile: s.cert, KeyFile: s.key}
	c.PublicClient.HostPort = address
	var services []string
	hosts := map[primitives.ServiceName]static.Hosts{}
	for i, name := range []primitives.ServiceName{primitives.FrontendService, primitives.HistoryService, primitives.MatchingService, primitives.WorkerService} {
		c.Services[string(name)] = config.Service{RPC: config.RPC{GRPCPort: port + i, HTTPPort: port + 10 + i, BindOnIP: s.host}}
		hosts[name] = static.SingleLocalHost(fmt.Sprintf("%s:%d", s.host, port+i))
		if name != primitives.WorkerService || s.apiKey == "" {
			services = append(services, string(name))
		}
	}
	options := []temporal.ServerOption{
		temporal.WithConfig(c), temporal.ForServices(services), temporal.WithStaticHosts(hosts),
		temporal.WithLogger(log.NewZapLogger(log.BuildZapLogger(log.Config{Level: "error"}))),
		temporal.WithDynamicConfigClient(dynamicconfig.StaticClient{
			dynamicconfig.EnableServerVersionCheck.Key(): false,
			dynamicconfig.HistoryCountSuggestContinueAsNew.Key(): []dynamicconfig.ConstrainedValue{
				{Constraints: dynamicconfig.Constraints{Namespace: shortHistories}, Value: 25},
			},
		}),
	}
	if s.apiKey != "" {
		options = append(options, temporal.WithAuthorizer(authorization.NewDefaultAuthorizer()),
			temporal.WithClaimMapper(func(*config.Config) authorization.ClaimMapper { return apiKey(s.apiKey) }))
	}
	server, err := temporal.NewServer(options...)
	if err != nil {
		return err
	}
	if err := server.Start(); err != nil {
		return err
	}
	fmt.Println("Temporal is ready at", address)
	return uiserver.NewServer(uioptions.WithConfigProvider(&uiconfig.Config{
		Host: s.host, Port: port + 1000, TemporalGRPCAddress: address, EnableUI: true, HideLogs: true, DisableNewsFetch: true,
		CORS: uiconfig.CORS{CookieInsecure: true},
	})).Start()
}

// apiKey gives all rights to clients that have it, and none to others.
type apiKey string

func (k apiKey) GetClaims(info *authorization.AuthInfo) (*authorization.Claims, error) {
	if info.AuthToken != "Bearer "+string(k) {
		return &authorization.Claims{}, nil
	}
	return &authorization.Claims{System: authorization.RoleAdmin}, nil
}
