package main

import (
	"net"
	"os"
	"slices"

	"go.temporal.io/server/common/config"
	"go.temporal.io/server/common/persistence/sql/sqlplugin/postgresql"
	"go.temporal.io/server/common/persistence/sql/sqlplugin/sqlite"
	schema "go.temporal.io/server/schema/sqlite"
	sqltool "go.temporal.io/server/tools/sql"
)

// prepareStores creates the databases and the namespaces, unless an earlier start has. The file of SQLite
// shows that also for PostgreSQL.
func prepareStores(s settings) (config.Persistence, error) {
	p := config.Persistence{DefaultStore: "temporal", VisibilityStore: "visibility", NumHistoryShards: 4, DataStores: map[string]config.DataStore{}}
	for _, name := range []string{p.DefaultStore, p.VisibilityStore} {
		db := &config.SQL{PluginName: sqlite.PluginName, DatabaseName: s.sqlite, ConnectAttributes: map[string]string{"mode": "rwc", "journal_mode": "wal", "synchronous": "2"}}
		if s.postgres != "" {
			db = &config.SQL{PluginName: postgresql.PluginName, DatabaseName: name, ConnectAddr: s.postgres, ConnectProtocol: "tcp", User: "postgres", MaxConns: 8, MaxIdleConns: 8}
		}
		p.DataStores[name] = config.DataStore{SQL: db}
	}
	if _, err := os.Stat(s.sqlite); err == nil {
		return p, nil
	}
	if err := createSchemas(s, p); err != nil {
		return p, err
	}
	for _, name := range []string{"default", shortHistories} {
		namespace, err := schema.NewNamespaceConfig(clusterName, name, false, nil)
		if err == nil {
			err = schema.CreateNamespaces(p.DataStores[p.DefaultStore].SQL, namespace)
		}
		if err != nil {
			return p, err
		}
	}
	return p, nil
}

func createSchemas(s settings, p config.Persistence) error {
	if s.postgres == "" {
		return schema.SetupSchema(p.DataStores[p.DefaultStore].SQL)
	}
	host, port, err := net.SplitHostPort(s.postgres)
	if err != nil {
		return err
	}
	for name := range p.DataStores {
		tool := []string{"sql", "--plugin", postgresql.PluginName, "--endpoint", host, "--port", port, "--user", "postgres", "--database", name}
		for _, step := range [][]string{{"create-database"}, {"setup-schema", "--version", "0.0"}, {"update-schema", "--schema-name", "postgresql/v12/" + name}} {
			if err := sqltool.RunTool(slices.Concat(tool, step)); err != nil {
				return err
			}
		}
	}
	return os.WriteFile(s.sqlite, nil, 0o600)
}
