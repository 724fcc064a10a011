package recipe

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"sync"

	"gopherwood/client"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/zk"
)

// Cache keeps a local copy of a subtree, and updates it on every change. It requires Gopherwood, or ZooKeeper 3.6 or
// later. It is safe for concurrent use.
type Cache[T any] struct {
	// constant
	c     *client.Client
	path  string
	codec Codec[T]
	quit  context.CancelFunc
	wg    sync.WaitGroup
	wake  chan struct{} // signals that nodes need to be read again

	mu sync.RWMutex
	// guarded by mu
	nodes   map[string]Entry[T]
	dirty   map[string]bool // paths that have changed since they were read
	all     bool            // any node may have changed
	changed chan struct{}   // closed at the next change
	err     error
}

// ErrTooLarge means that the subtree has more nodes than a [Cache] can hold.
var ErrTooLarge = fmt.Errorf("recipe: there are more than %d nodes to cache", maxCacheNodes)

// NewCache loads the subtree at path and returns a cache of it. The cache is updated until Close is called or the
// client's session ends.
func NewCache[T any](ctx context.Context, c *client.Client, path string, codec Codec[T]) (*Cache[T], error) {
	life, quit := context.WithCancel(context.WithoutCancel(ctx))
	k := &Cache[T]{
		c: c, path: path, codec: codec, quit: quit, wake: make(chan struct{}, 1), nodes: map[string]Entry[T]{}, dirty: map[string]bool{}, changed: make(chan struct{}),
	}
	w, err := k.begin(ctx, life)
	if err != nil {
		k.Close()
		return nil, err
	}
	k.wg.Go(func() { k.run(life, w) })
	return k, nil
}

// Get returns the cached entry for path, and whether the node exists.
func (k *Cache[T]) Get(path string) (Entry[T], bool) {
	k.mu.RLock()
	defer k.mu.RUnlock()
	e, ok := k.nodes[path]
	return e, ok
}

// All returns an iterator over a snapshot of the cached nodes, sorted by path.
func (k *Cache[T]) All() iter.Seq2[string, Entry[T]] {
	k.mu.RLock()
	nodes := maps.Clone(k.nodes)
	k.mu.RUnlock()
	return func(yield func(string, Entry[T]) bool) {
		for _, path := range slices.Sorted(maps.Keys(nodes)) {
			if !yield(path, nodes[path]) {
				return
			}
		}
	}
}

// Changed returns a channel that is closed at the next change, or when the cache stops. To miss no change, call it
// before reading the cache.
func (k *Cache[T]) Changed() <-chan struct{} {
	k.mu.RLock()
	defer k.mu.RUnlock()
	return k.changed
}

// Err returns the error that stopped the updates. It returns nil while the cache is running, and if Close stopped it.
func (k *Cache[T]) Err() error {
	k.mu.RLock()
	defer k.mu.RUnlock()
	return k.err
}

// Close stops updating the cache. Its contents remain readable.
func (k *Cache[T]) Close() {
	k.quit()
	k.wg.Wait()
}

// begin sets a recursive watch that lasts until life ends, and then loads the subtree.
func (k *Cache[T]) begin(ctx, life context.Context) (*client.Watch, error) {
	for {
		w, err := k.c.AddWatch(ctx, k.path, zk.AddWatchPersistentRecursive)
		if err == nil {
			k.wg.Go(func() { k.listen(life, w) })
			return w, k.load(ctx)
		}
		if !connectionLost(k.c, err) {
			return nil, err
		}
	}
}

// listen records a watch's events until it ends, so that events do not wait for the reads that they cause.
func (k *Cache[T]) listen(life context.Context, w *client.Watch) {
	defer context.AfterFunc(life, w.Stop)()
	for e := range w.Events() {
		k.mu.Lock()
		if e.Type == zk.EventNone {
			k.all = true
		} else {
			k.dirty[e.Path] = true
		}
		k.mu.Unlock()
		concurrent.Notify(k.wake)
	}
	concurrent.Notify(k.wake)
}

func (k *Cache[T]) run(ctx context.Context, w *client.Watch) {
	defer k.quit()
	var err error
	for err == nil {
		select {
		case <-k.wake:
			err = k.refresh(ctx)
		case <-k.c.Done():
			err = k.c.Err()
		case <-ctx.Done():
			err = ctx.Err()
		}
		if err == nil && errors.Is(w.Err(), client.ErrWatchOverflow) {
			w, err = k.begin(ctx, ctx)
		}
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if ctx.Err() == nil {
		k.err = err
	}
	close(k.changed) // and it stays closed
}

// refresh reads the changed nodes again.
func (k *Cache[T]) refresh(ctx context.Context) error {
	k.mu.Lock()
	dirty, all := k.dirty, k.all
	k.dirty, k.all = map[string]bool{}, false
	k.mu.Unlock()
	if all {
		return k.load(ctx)
	}
	for paths := range slices.Chunk(slices.Collect(maps.Keys(dirty)), readsAtOnce) {
		found, _, err := k.read(ctx, paths)
		if err != nil {
			return err
		}
		k.put(paths, found)
	}
	return nil
}

// put stores the results of reading paths.
func (k *Cache[T]) put(paths []string, found map[string]Entry[T]) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, path := range paths {
		if e, there := found[path]; there {
			k.nodes[path] = e
		} else {
			delete(k.nodes, path)
		}
	}
	k.notifyLocked()
}

func (k *Cache[T]) notifyLocked() {
	close(k.changed)
	k.changed = make(chan struct{})
}

// load reads the whole subtree.
func (k *Cache[T]) load(ctx context.Context) error {
	nodes := map[string]Entry[T]{}
	for todo := []string{k.path}; len(todo) > 0; {
		n := min(len(todo), readsAtOnce)
		found, below, err := k.read(ctx, todo[:n])
		if err != nil {
			return err
		}
		maps.Copy(nodes, found)
		if todo = append(todo[n:], below...); len(nodes)+len(todo) > maxCacheNodes {
			return ErrTooLarge
		}
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.nodes = nodes
	k.notifyLocked()
	return nil
}

// read returns the entries of paths, and the paths of their children. It splits the batch if the response is too large.
func (k *Cache[T]) read(ctx context.Context, paths []string) (found map[string]Entry[T], below []string, err error) {
	var r client.Reads
	for _, path := range paths {
		r.Get(path).Children(path)
	}
	results, err := k.c.MultiRead(ctx, &r)
	if connectionLost(k.c, err) { // even after the client's retries
		if len(paths) == 1 {
			return map[string]Entry[T]{paths[0]: {Err: err}}, nil, nil
		}
		half := len(paths) / 2
		found, below, err = k.read(ctx, paths[:half])
		if err != nil {
			return nil, nil, err
		}
		more, deeper, err := k.read(ctx, paths[half:])
		maps.Copy(found, more)
		return found, append(below, deeper...), err
	}
	if err != nil {
		return nil, nil, err
	}
	found = make(map[string]Entry[T], len(paths))
	for i, path := range paths {
		switch node, children := &results[2*i], &results[2*i+1]; {
		case errors.Is(node.Err, zk.ErrNoNode):
		case node.Err != nil:
			found[path] = Entry[T]{Err: node.Err}
		default:
			found[path] = entry(&k.codec, node.Data, node.Stat)
			for _, name := range children.Children {
				below = append(below, zk.Join(path, name))
			}
		}
	}
	return found, below, nil
}
