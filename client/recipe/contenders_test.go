package recipe

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"gopherwood/client"
	"gopherwood/zk"
)

const kazooID = "0f8fad5bd9cb469fa16570867728950e"

// arrive creates the node of another library.
func (r *rig) arrive(path string, mode zk.CreateMode) {
	r.Helper()
	c := r.client()
	r.check(makePath(r.ctx, c, zk.Parent(path), zk.ModeContainer, nil))
	_, err := c.Create(r.ctx, path, nil, client.CreateOptions{Mode: mode})
	r.check(err)
	synctest.Wait()
}

func TestHolderMeetsLatecomer(t *testing.T) {
	const queued = zk.ModeEphemeralSequential
	for _, tt := range []struct {
		names Names
		node  string
		mode  zk.CreateMode
		want  error
	}{
		{AnyNames, "_c_1-lock-", queued, nil},
		{AnyNames, "lock-", queued, nil},
		{AnyNames, "locks/_c_1-lock-", queued, nil}, // other locks below this one
		{AnyNames, "leases/_c_1-lock-", queued, nil},
		{AnyNames, kazooID, zk.ModePersistent, nil},
		{AnyNames, kazooID, zk.ModeEphemeral, ErrMixed},
		{AnyNames, kazooID + "__lock__", queued, ErrMixed},
		{AnyNames, "_c_1-__READ__", queued, ErrMixed},
		{AnyNames, "leases/_c_1-lease-", queued, ErrMixed},
		{AnyNames, "x-1234-", queued, ErrMixed},
		{KazooNames, "_c_1-lock-", queued, ErrMixed},
		{CuratorSemaphoreNames, "locks/_c_1-lock-", queued, nil},
		{CuratorSemaphoreNames, "locks/" + kazooID + "__lock__", queued, ErrMixed},
		{KazooSemaphoreNames, "_c_1-lock-", queued, ErrMixed},
	} {
		bubble(t, func(r *rig) {
			c := r.client()
			h, err := (&Lock{Client: c, Path: "/l", Names: tt.names}).Acquire(r.ctx)
			r.check(err)
			// This is harmless, and the watch has to be renewed after it.
			r.check(makePath(r.ctx, c, "/l/leases", zk.ModeContainer, nil))
			synctest.Wait()
			r.arrive("/l/"+tt.node, tt.mode)
			r.want(context.Cause(h.Context()), tt.want)
			if _, err = c.Multi(r.ctx, h.Txn()); (err == nil) != (tt.want == nil) {
				t.Errorf("names %d, then %s: the transaction ends with %v", tt.names, tt.node, err)
			}
			r.check(h.Release())
		})
	}
}

func TestLockExcludesAllLeases(t *testing.T) {
	for _, names := range []Names{CuratorSemaphoreNames, KazooSemaphoreNames} {
		bubble(t, func(r *rig) {
			s, l := Semaphore{Client: r.client(), Path: "/s", Leases: 3, Names: names}, Lock{Client: r.client(), Path: "/s"}
			lease, err := s.Acquire(r.ctx)
			r.check(err)
			_, err = l.Try(r.ctx)
			r.want(err, ErrHeld)
			r.check(lease.Release())

			l.Names = names
			h, err := l.Try(r.ctx)
			r.check(err)
			got := make(chan error, 1)
			go func() {
				_, err := s.Acquire(r.ctx)
				got <- err
			}()
			if synctest.Wait(); len(got) > 0 {
				t.Fatalf("names %d: a lease beside the lock: %v", names, <-got)
			}
			r.check(h.Release())
			r.check(<-got)
		})
	}
}

func TestParentsOutliveKazooLocks(t *testing.T) {
	for names, want := range map[Names]bool{AnyNames: false, KazooNames: false, KazooSemaphoreNames: false, CuratorNames: true} {
		bubble(t, func(r *rig) {
			_, err := (&Lock{Client: r.client(), Path: "/a/l", Names: names}).Acquire(r.ctx)
			r.check(err)
			containers := false
			for _, q := range r.server.Log() {
				containers = containers || q.Op == zk.OpCreateContainer && strings.HasPrefix(q.Path, "/a")
			}
			if containers != want {
				t.Errorf("names %d: containers %v, want %v", names, containers, want)
			}
		})
	}
}
