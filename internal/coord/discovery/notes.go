package discovery

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/platform/concurrent"
)

// Notes say what of a tree is to be read again. The server's loop leaves them without waiting, and one goroutine looks.
//
//	Add(path) ──▶ what has changed since the last look ──▶ look(paths, all)
//
// Before Start they are thrown away, since everything is read then.
type Notes struct {
	max   int // more paths than that are everything
	pause time.Duration
	share int // the pause is as many times as long as the look at least

	begun atomic.Bool // written under mu

	mu sync.Mutex
	// guarded by mu
	paths map[string]bool
	all   bool

	bell chan struct{}
	open context.Context // ends with Close
	quit context.CancelFunc
	wg   sync.WaitGroup
}

// NewNotes is for up to so many paths. Between two looks is a pause, which is share times as long as a look at least.
func NewNotes(most int, pause time.Duration, share int) *Notes {
	n := &Notes{max: most, pause: pause, share: share, paths: map[string]bool{}, bell: make(chan struct{}, 1)}
	n.open, n.quit = context.WithCancel(context.Background())
	return n
}

// Wanted says whether anything is looked at: else a change need not be looked into.
func (n *Notes) Wanted() bool { return n.begun.Load() }

// Add notes a path, which is good until it returns.
func (n *Notes) Add(path string) {
	if !n.Wanted() {
		return
	}
	n.mu.Lock()
	switch {
	case n.all:
		n.mu.Unlock()
		return
	case len(n.paths) >= n.max:
		n.all = true
		clear(n.paths)
	default:
		n.paths[strings.Clone(path)] = true
	}
	n.mu.Unlock()
	concurrent.Notify(n.bell)
}

// AddAll notes that everything may be another.
func (n *Notes) AddAll() {
	n.mu.Lock()
	n.all = true
	clear(n.paths)
	n.mu.Unlock()
	concurrent.Notify(n.bell)
}

// Start looks at everything, and from then on at what is noted, until Close. A second call does nothing.
func (n *Notes) Start(look func(paths []string, all bool)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.begun.Load() || n.open.Err() != nil {
		return
	}
	n.begun.Store(true)
	n.all = true
	concurrent.Notify(n.bell)
	n.wg.Go(func() {
		for concurrent.Await(n.open, n.bell) == nil {
			began := time.Now()
			look(n.take())
			if !concurrent.Sleep(n.open, max(n.pause, time.Duration(n.share)*time.Since(began))) {
				return
			}
		}
	})
}

// take is what was noted since the last look.
func (n *Notes) take() (paths []string, all bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	paths, all = slices.Sorted(maps.Keys(n.paths)), n.all
	n.paths, n.all = map[string]bool{}, false
	return paths, all
}

// Done is closed when the looking has to end.
func (n *Notes) Done() <-chan struct{} { return n.open.Done() }

// Close ends the looking, and nothing starts it any more.
func (n *Notes) Close() {
	n.mu.Lock()
	n.quit()
	n.mu.Unlock()
	n.wg.Wait()
}
