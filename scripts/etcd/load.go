package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"
)

const keys = 1000

var value = strings.Repeat("v", 100)

// load runs in the goroutines of its group, until their context ends.
type load struct {
	group   *errgroup.Group
	clients []*clientv3.Client
	prefix  string
	created atomic.Int64
	meter   meter
}

func (l *load) key(n int64) string { return fmt.Sprintf("%s%09d", l.prefix, n) }

func (l *load) start(ctx context.Context, op string, depth int) error {
	for n := range int64(keys) {
		if _, err := l.clients[0].Put(ctx, l.key(n), value); err != nil {
			return err
		}
	}
	var next func() clientv3.Op
	switch op {
	case "set":
		next = func() clientv3.Op { return clientv3.OpPut(l.key(rand.Int64N(keys)), value) }
	case "create":
		next = func() clientv3.Op { return clientv3.OpPut(l.key(keys+l.created.Add(1)), value) }
	case "get":
		next = func() clientv3.Op { return clientv3.OpGet(l.key(rand.Int64N(keys)), clientv3.WithSerializable()) }
	case "notify":
		l.notify(ctx)
		return nil
	default:
		return fmt.Errorf("unknown operation %q", op)
	}
	for i := range len(l.clients) * depth {
		l.group.Go(func() error {
			for {
				began := time.Now()
				if _, err := l.clients[i%len(l.clients)].Do(ctx, next()); err != nil {
					return err
				}
				l.meter.add(time.Since(began))
			}
		})
	}
	return nil
}

// notify returns when every client watches.
func (l *load) notify(ctx context.Context) {
	seen := make(chan time.Time, len(l.clients))
	for _, c := range l.clients {
		responses := c.Watch(ctx, l.key(0), clientv3.WithCreatedNotify())
		<-responses
		l.group.Go(func() error {
			for r := range responses {
				for range r.Events {
					seen <- time.Now()
				}
			}
			return errors.New("a watch has ended")
		})
	}
	l.group.Go(func() error {
		for {
			began := time.Now()
			if _, err := l.clients[0].Put(ctx, l.key(0), value); err != nil {
				return err
			}
			for range l.clients {
				select {
				case at := <-seen:
					l.meter.add(at.Sub(began))
				case <-ctx.Done():
					return ctx.Err()
				}
			}
		}
	})
}
