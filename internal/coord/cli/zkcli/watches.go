package zkcli

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync"

	"gopherwood/client"
	"gopherwood/zk"
)

// watches are those of a session. ZooKeeper's shell has one watcher for all of them, which hears of each event once.
type watches struct {
	mu sync.Mutex
	// guarded by mu
	open    map[watched]*client.Watch
	printed map[client.Event]bool // of the last transactions
}

type watched struct {
	path string
	kind zk.WatcherType
}

// maxPrinted bounds the events that are remembered.
const maxPrinted = 1 << 12

// removal is what the watcher is told when a watch is removed.
var removal = map[zk.WatcherType]string{
	zk.WatcherData: "DataWatchRemoved", zk.WatcherChildren: "ChildWatchRemoved",
	zk.WatcherPersistent: "PersistentWatchRemoved", zk.WatcherPersistentRecursive: "PersistentWatchRemoved",
}

// watch prints what a watch tells, if there is one.
func (z *zkCli) watch(w *client.Watch, path string, kind zk.WatcherType) {
	if w == nil {
		return
	}
	s, key := &z.watches, watched{path, kind}
	s.mu.Lock()
	if s.open == nil {
		s.open, s.printed = map[watched]*client.Watch{}, map[client.Event]bool{}
	}
	s.open[key] = w
	s.mu.Unlock()
	w.Do(func(e client.Event) {
		if s.isNews(key, w, e) {
			z.printEvent(zk.StateSyncConnected, e.Type.String(), e.Path, e.Zxid)
		}
	})
}

// isNews notes an event, and reports whether no other watch has told of it.
func (s *watches) isNews(key watched, w *client.Watch, e client.Event) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if once := key.kind == zk.WatcherData || key.kind == zk.WatcherChildren; once && e.Type != zk.EventNone && s.open[key] == w {
		delete(s.open, key)
	}
	if len(s.printed) == maxPrinted {
		clear(s.printed)
	}
	known := s.printed[e]
	s.printed[e] = e.Zxid > 0 // servers before 3.9 don't say which transaction it was
	return !known
}

// remove forgets the watches of a kind on a path, and returns what their watcher is told.
func (s *watches) remove(path string, kind zk.WatcherType) (told []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, k := range []zk.WatcherType{zk.WatcherChildren, zk.WatcherData, zk.WatcherPersistent, zk.WatcherPersistentRecursive} {
		if key := (watched{path, k}); s.open[key] != nil && (kind == k || kind == zk.WatcherAny) {
			delete(s.open, key)
			told = append(told, removal[k])
		}
	}
	return told
}

// forget is for the end of the session.
func (s *watches) forget() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.open)
}

// printEvent prints an event as ZooKeeper's shell does.
func (z *zkCli) printEvent(state zk.KeeperState, what, path string, zxid int64) {
	if !z.muted.Load() {
		fmt.Fprintf(z.out, "\nWATCHER::\n\nWatchedEvent state:%s type:%s path:%s zxid: %d\n", state, what, cmp.Or(path, "null"), cmp.Or(zxid, -1))
	}
}

func (z *zkCli) printWatches(_ context.Context, a zkArgs) error {
	if len(a.words) > 0 {
		z.muted.Store(a.word(0) != "on")
		return nil
	}
	fmt.Fprintln(z.out, "printwatches is "+map[bool]string{true: "off", false: "on"}[z.muted.Load()])
	return nil
}

func (z *zkCli) addWatch(ctx context.Context, a zkArgs) error {
	mode, kind := zk.AddWatchPersistentRecursive, zk.WatcherPersistentRecursive
	switch name := strings.ToUpper(a.options["m"]); {
	case len(a.words) > 1, a.has("m") && name != "PERSISTENT" && name != "PERSISTENT_RECURSIVE":
		return usageOf("addWatch")
	case name == "PERSISTENT":
		mode, kind = zk.AddWatchPersistent, zk.WatcherPersistent
	}
	w, err := z.c.AddWatch(ctx, a.word(0), mode)
	z.watch(w, a.word(0), kind)
	return err
}

func (z *zkCli) removeWatches(ctx context.Context, a zkArgs) error {
	kind := zk.WatcherAny
	for i, k := range []zk.WatcherType{zk.WatcherPersistentRecursive, zk.WatcherPersistent, zk.WatcherData, zk.WatcherChildren} {
		if a.has("rpdc"[i : i+1]) { // the last one wins
			kind = k
		}
	}
	if err := z.c.RemoveWatches(ctx, a.word(0), kind); err != nil {
		return err
	}
	for _, what := range z.watches.remove(a.word(0), kind) {
		z.printEvent(zk.StateSyncConnected, what, a.word(0), 0)
	}
	return nil
}
