package localapi

import (
	"cmp"
	"context"
	"crypto/rand"
	"sync"
	"sync/atomic"
	"syscall"

	"golang.org/x/sync/semaphore"

	"gopherwood/internal/ark/client/filecache"
	"gopherwood/internal/ark/metadata/namespace"
)

// handle is an open file: a reader or a *writer.
type handle interface {
	attr() namespace.Attr
	close()
}

type reader struct{ *filecache.Reader }

func (r reader) attr() namespace.Attr { return r.File().Attr() }
func (r reader) close()               { r.Close() }

// handles are the files that stay open as long as one connection, their owner. The same user's other connections can
// use them if they know the key.
type handles struct {
	quota  *semaphore.Weighted
	key    string
	shared atomic.Bool // another connection has used the key

	mu   sync.Mutex // guards the fields below
	last uint64
	open map[uint64]handle // nil after closeAll
}

func newHandles(quota *semaphore.Weighted) *handles {
	return &handles{quota: quota, key: rand.Text(), open: make(map[uint64]handle)}
}

var errOwnerClosed = refuse(syscall.ENOTCONN, "the connection that owns the handles has been closed")

// handlesFor returns the handles that a request refers to.
func (c *conn) handlesFor(q *request) (*handles, error) {
	if q.Owner == "" {
		return c.handles, nil
	}
	owner := c.s.users.find(q.Owner)
	if owner == nil || owner.user != c.user {
		return nil, errOwnerClosed
	}
	owner.handles.shared.Store(true)
	return owner.handles, nil
}

// handleAs returns the handle that a request refers to.
func handleAs[T handle](c *conn, q *request) (h T, err error) {
	all, err := c.handlesFor(q)
	if err != nil {
		return h, err
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	h, ok := all.open[q.Handle].(T)
	if !ok {
		return h, all.missingLocked(q.Handle)
	}
	return h, nil
}

func (all *handles) missingLocked(number uint64) error {
	if all.open == nil {
		return errOwnerClosed
	}
	return refuse(syscall.EBADF, "handle %d is not open for that on this connection", number)
}

// add gives a handle the requested number, or for 0 the next one.
func (all *handles) add(number uint64, h handle) (uint64, error) {
	all.mu.Lock()
	defer all.mu.Unlock()
	number = cmp.Or(number, all.last+1)
	switch {
	case all.open == nil:
		return 0, errOwnerClosed
	case number == 0 || all.open[number] != nil:
		return 0, refuse(syscall.EINVAL, "handle %d is in use", number)
	}
	all.last, all.open[number] = max(all.last, number), h
	return number, nil
}

// remove takes a handle out of the table. The caller must release it.
func (all *handles) remove(number uint64) (handle, error) {
	all.mu.Lock()
	defer all.mu.Unlock()
	h := all.open[number]
	if h == nil {
		return nil, all.missingLocked(number)
	}
	delete(all.open, number)
	return h, nil
}

func (all *handles) release(h handle) {
	h.close()
	all.quota.Release(1)
}

// writers returns the files that are open for writing.
func (all *handles) writers() map[uint64]*writer {
	all.mu.Lock()
	defer all.mu.Unlock()
	found := make(map[uint64]*writer)
	for number, h := range all.open {
		if w, ok := h.(*writer); ok {
			found[number] = w
		}
	}
	return found
}

func (all *handles) closeAll() {
	all.mu.Lock()
	open := all.open
	all.open = nil
	all.mu.Unlock()
	for _, h := range open {
		all.release(h)
	}
}

func serveOpen(ctx context.Context, c *conn, q *request, r *response) error {
	all, err := c.handlesFor(q)
	if err != nil {
		return err
	}
	if !all.quota.TryAcquire(1) {
		return refuse(syscall.EMFILE, "this user has %d files open through the local API, which is the limit: close some", userHandles)
	}
	h, err := open(ctx, c, q)
	if err != nil {
		all.quota.Release(1)
		return err
	}
	r.Attrs = []*attributes{describe(new(h.attr()))}
	if r.Handle, err = all.add(q.Handle, h); err != nil {
		all.release(h)
		return err
	}
	r.undo = func() {
		if h, err := all.remove(r.Handle); err == nil {
			all.release(h)
		}
	}
	return nil
}

func open(ctx context.Context, c *conn, q *request) (handle, error) {
	switch {
	case q.Mode == "r":
		files, _ := c.caller.Readers(ctx, q.names) // closing the handle releases the file
		if files[0].Err != nil {
			return nil, files[0].Err
		}
		return reader{c.s.cache.NewReader(files[0].File)}, nil
	case q.Mode != "w" && q.Mode != "x" && q.Mode != "a":
		return nil, refuse(syscall.EINVAL, "the mode is r, w, x or a, not %q", q.Mode)
	case c.s.cfg.ReadOnly:
		return nil, errReadOnly
	case q.Mode == "a":
		return openAppender(ctx, c, q)
	}
	e, err := c.findEntry(ctx, q.names[0])
	if err != nil {
		return nil, err
	}
	return openUnnamed(ctx, c, e, q)
}

func serveClose(ctx context.Context, c *conn, q *request, _ *response) error {
	all, err := c.handlesFor(q)
	if err != nil {
		return err
	}
	h, err := all.remove(q.Handle)
	if err != nil {
		return err
	}
	defer all.release(h)
	if w, ok := h.(*writer); ok && q.Commit {
		return w.commit(ctx, c)
	}
	return nil
}
