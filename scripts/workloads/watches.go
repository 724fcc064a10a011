package main

import (
	"errors"
	"fmt"
	"slices"

	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// restoreWatches is the workload in which a new session at a follower restores n data watches, as after a failover.
func restoreWatches(n int) preparation {
	return withWatchingSession(n, func(s *stopwatch, watcher *session, paths []string) error {
		err := s.measure(0, func() error { return setWatches(watcher, paths) })
		return errors.Join(err, watcher.close())
	})
}

// dropWatches is the workload in which a session at a follower closes with n data watches.
func dropWatches(n int) preparation {
	return withWatchingSession(n, func(s *stopwatch, watcher *session, paths []string) error {
		if err := setWatches(watcher, paths); err != nil {
			return errors.Join(err, watcher.close())
		}
		return s.measure(0, watcher.close)
	})
}

// withWatchingSession creates n znodes, and repeats an operation with a new session, which the operation closes.
func withWatchingSession(n int, operation func(s *stopwatch, watcher *session, paths []string) error) preparation {
	return func(f *fixture) (round, error) {
		paths := children(root, n)
		if err := f.create(paths, nil); err != nil {
			return nil, err
		}
		return func(s *stopwatch) error {
			return s.repeat(func() error {
				watcher, err := f.connect(f.ensemble.follower)
				if err != nil {
					return err
				}
				s.ops++
				return operation(s, watcher, paths)
			})
		}, nil
	}
}

// setWatches sets data watches on znodes that have not changed, and checks that the server has the last one.
func setWatches(s *session, paths []string) error {
	for some := range slices.Chunk(paths, watchesPerRequest) {
		request := &wire.SetWatches{
			RelativeZxid: s.zxid,
			DataWatches:  some,
			ExistWatches: []string{}, // ZooKeeper fails on null
			ChildWatches: []string{},
		}
		if err := s.call(zk.OpSetWatches, request, nil); err != nil {
			return err
		}
	}
	return s.call(zk.OpCheckWatches, &wire.WatchesRequest{Path: paths[len(paths)-1], Type: zk.WatcherData}, nil)
}

// recursiveWatchers is the workload in which one client sets a znode in a subtree that n sessions watch.
func recursiveWatchers(n int) preparation {
	return func(f *fixture) (round, error) {
		w, err := newFollowerWriter(f)
		if err != nil {
			return nil, err
		}
		watchers, err := f.open(n, 0)
		if err != nil {
			return nil, err
		}
		request := &wire.AddWatchRequest{Path: root, Mode: zk.AddWatchPersistentRecursive}
		for _, watcher := range watchers {
			if err := watcher.call(zk.OpAddWatch, request, nil); err != nil {
				return nil, err
			}
		}
		bursts := inBatches(setsPerBurst, func() error {
			return inParallel(n+1, n+1, func(i int) error {
				if i == n {
					return w.setTimes(setsPerBurst)
				}
				return expectChanges(watchers[i], w.paths[0], setsPerBurst)
			})
		})
		return func(s *stopwatch) error {
			if err := bursts(s); err != nil {
				return err
			}
			// A ping keeps the session alive, and fails if there was an event too many.
			return inParallel(n, maxParallel, func(i int) error { return watchers[i].ping() })
		}, nil
	}
}

// expectChanges receives n events, which must report that the data of a znode changed.
func expectChanges(s *session, path string, n int) error {
	var event wire.WatcherEvent
	for range n {
		if err := s.receive(zk.XidNotification, event.Decode); err != nil {
			return fmt.Errorf("waiting for an event: %w", err)
		}
		if event.Type != zk.EventNodeDataChanged || event.Path != path {
			return fmt.Errorf("got the event %v of %s, want a change of %s", event.Type, event.Path, path)
		}
	}
	return nil
}
