package script

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/rogpeppe/go-internal/testscript"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"

	"github.com/etcdplay/etcdplay/engine"
)

// keysCommand writes and reads keys: single ones, or a number of generated ones.
func keysCommand(ts *testscript.TestScript, neg bool, args []string) {
	const usage = "usage: keys put KEY VALUE, [!] keys get KEY, keys list PREFIX, or keys write|read COUNT [HOST…]"
	if len(args) < 2 || neg && args[0] != "get" {
		ts.Fatalf(usage)
	}
	var hosts []string
	if args[0] == "write" || args[0] == "read" {
		hosts = args[2:]
	}
	ctx, cancel := context.WithTimeout(context.Background(), answerTimeout)
	defer cancel()
	urls := ClientURLs(ts, hosts)
	client, err := NewClient(Sandbox(ts), urls)
	ts.Check(err)
	defer client.Close()
	count, notNumber := strconv.Atoi(args[1])
	switch {
	case args[0] == "put" && len(args) == 3:
		awaitLeader(ctx, client)
		_, err = client.Put(ctx, args[1], args[2])
	case args[0] == "get" && len(args) == 2:
		err = printValue(ctx, ts, client, args[1], !neg)
	case args[0] == "list" && len(args) == 2:
		err = printKeys(ctx, ts, client, args[1])
	case args[0] == "write" && notNumber == nil:
		awaitLeader(ctx, client)
		err = writeKeys(ctx, client, count)
	case args[0] == "read" && notNumber == nil:
		if err = checkKeys(ctx, client, count); err == nil && len(hosts) > 0 {
			err = compareHashes(ctx, client, urls)
		}
	default:
		ts.Fatalf(usage)
	}
	if errors.Is(err, context.DeadlineExceeded) {
		ts.Fatalf("the cluster has not answered within %s: %v", answerTimeout, err)
	}
	ts.Check(err)
}

// awaitLeader waits for the election that follows a stop of the leader. Until then, a write is forwarded to the stopped
// member and times out. The client repeats a read by itself, while a repeated write could be applied twice.
func awaitLeader(ctx context.Context, c *clientv3.Client) {
	_, _ = c.Get(ctx, keyPrefix) // the write reports whatever is still wrong
}

// printValue prints the value of a key. It is an error if the key is missing and wanted, or the reverse.
func printValue(ctx context.Context, ts *testscript.TestScript, c *clientv3.Client, key string, wanted bool) error {
	found, err := c.Get(ctx, key)
	switch {
	case err != nil:
		return err
	case len(found.Kvs) == 0 && wanted:
		return fmt.Errorf("there is no key %s", key)
	case len(found.Kvs) == 0:
		return nil
	}
	fmt.Fprintf(ts.Stdout(), "%s\n", found.Kvs[0].Value)
	if !wanted {
		return fmt.Errorf("the key %s exists, but must not", key)
	}
	return nil
}

func printKeys(ctx context.Context, ts *testscript.TestScript, c *clientv3.Client, prefix string) error {
	found, err := c.Get(ctx, prefix, clientv3.WithPrefix())
	if err != nil {
		return err
	}
	out := ts.Stdout() // also without keys, the last output is replaced
	for _, kv := range found.Kvs {
		fmt.Fprintf(out, "%s=%s\n", kv.Key, kv.Value)
	}
	return nil
}

const keyPrefix = "/demo/"

func keyValue(i int) (key, value string) {
	return fmt.Sprintf("%s%04d", keyPrefix, i), fmt.Sprintf("value %d, written before the failure", i)
}

func writeKeys(ctx context.Context, c *clientv3.Client, count int) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(16)
	for i := range count {
		g.Go(func() error {
			key, value := keyValue(i)
			_, err := c.Put(ctx, key, value)
			return err
		})
	}
	return g.Wait()
}

// checkKeys compares the keys in the cluster with those that writeKeys writes.
func checkKeys(ctx context.Context, c *clientv3.Client, count int) error {
	found, err := c.Get(ctx, keyPrefix, clientv3.WithPrefix())
	if err != nil {
		return err
	}
	if len(found.Kvs) != count {
		return fmt.Errorf("there are %d keys, want %d", len(found.Kvs), count)
	}
	for i, kv := range found.Kvs {
		if key, value := keyValue(i); string(kv.Key) != key || string(kv.Value) != value {
			return fmt.Errorf("key %s has the value %q, want key %s with %q", kv.Key, kv.Value, key, value)
		}
	}
	return nil
}

// compareHashes compares the HashKV of the members at urls, at one revision that all
// of them have or will have soon.
func compareHashes(ctx context.Context, c *clientv3.Client, urls []string) error {
	now, err := c.Get(ctx, keyPrefix, clientv3.WithPrefix(), clientv3.WithCountOnly())
	if err != nil {
		return err
	}
	var hashes []uint32
	for _, url := range urls {
		h, err := c.HashKV(ctx, url, now.Header.Revision)
		if errors.Is(err, rpctypes.ErrCompacted) { // as after a restore: etcd 3.4 hashes that revision only as the present one
			h, err = c.HashKV(ctx, url, 0)
		}
		for ; err != nil; h, err = c.HashKV(ctx, url, now.Header.Revision) {
			if !engine.Sleep(ctx, 100*time.Millisecond) {
				return fmt.Errorf("HashKV of %s: %w", url, errors.Join(ctx.Err(), err))
			}
		}
		hashes = append(hashes, h.Hash)
	}
	if len(slices.Compact(hashes)) > 1 {
		return fmt.Errorf("at revision %d, %v have the hashes %08x", now.Header.Revision, urls, hashes)
	}
	return nil
}
