package scripttest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"

	"github.com/etcdplay/etcdplay/cmd/programtest"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
)

// newClient makes a client of a sandbox's members at urls.
func newClient(s *sandbox.Sandbox, urls []string) (*clientv3.Client, error) {
	config, err := programtest.ClientConfig(s, urls)
	if err != nil {
		return nil, err
	}
	return clientv3.New(config)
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
		for ; err != nil; h, err = c.HashKV(ctx, url, now.Header.Revision) {
			select {
			case <-ctx.Done():
				return fmt.Errorf("HashKV of %s: %w", url, errors.Join(ctx.Err(), err))
			case <-time.After(100 * time.Millisecond):
			}
		}
		hashes = append(hashes, h.Hash)
	}
	if len(slices.Compact(hashes)) > 1 {
		return fmt.Errorf("at revision %d, %v have the hashes %08x", now.Header.Revision, urls, hashes)
	}
	return nil
}
