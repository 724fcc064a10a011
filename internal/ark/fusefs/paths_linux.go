package fusefs

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"

	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/wire"
)

// paths checks the names that the kernel has cached on the way to an inode. If one is out of date, the request fails with
// ESTALE, and the kernel looks up the whole path again. It does that only once, so the retry has to be recognized.
//
// Callers outside the mount's PID namespace all have PID 0, so their retries cannot be recognized. After the first such
// caller, no name is cached.
type paths struct {
	inodes  *inodeCache
	retries retries
	hidden  atomic.Bool // there has been such a caller

	mu       sync.Mutex
	volatile map[entryName]time.Time // names that were found out of date, and are not cached until then
}

type entryName struct {
	dir  namespace.Inode
	name string
}

// cachedName is a name of an inode that the kernel may use without asking.
type cachedName struct {
	entryName
	until time.Time
}

// noteCaller must be called before a request returns names to the kernel.
func (p *paths) noteCaller(in *fuse.InHeader) {
	if in.Pid == 0 && slices.Contains(namingOps, in.Opcode) {
		p.hidden.Store(true)
	}
}

// cache records that the kernel gets a name, and returns how long it may cache it: timeout or 0.
func (p *paths) cache(id namespace.Inode, n entryName, timeout time.Duration) time.Duration {
	now := time.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	if now.Before(p.volatile[n]) || p.hidden.Load() {
		timeout = 0
	}
	p.inodes.with(id, func(i *inode) {
		i.cached = slices.DeleteFunc(slices.Clone(i.cached), func(c cachedName) bool { return c.entryName == n || now.After(c.until) })
		if len(i.cached) == maxCachedNames {
			timeout = 0
		}
		if timeout > 0 {
			i.cached = append(i.cached, cachedName{n, now.Add(timeout + retryWindow)})
		}
	})
	return timeout
}

// rename follows a change by this mount. to is zero if the name was removed.
func (p *paths) rename(id namespace.Inode, from, to entryName) {
	p.inodes.with(id, func(i *inode) {
		if to.name != "" {
			i.dir, i.name = to.dir, to.name
		}
		if at := slices.IndexFunc(i.cached, func(c cachedName) bool { return c.entryName == from }); at >= 0 {
			if i.cached = slices.Clone(i.cached); to.name == "" {
				i.cached = slices.Delete(i.cached, at, at+1)
			} else {
				i.cached[at].entryName = to
			}
		}
	})
}

// cachedPath returns the cached names of an inode and of its ancestors.
func (p *paths) cachedPath(id namespace.Inode) (via []namespace.Entry) {
	now := time.Now()
	for depth := 0; id != p.inodes.rootID() && id != 0 && depth < maxCheckedDepth; depth++ {
		p.inodes.with(id, func(i *inode) {
			for _, c := range i.cached {
				if now.Before(c.until) {
					via = append(via, namespace.Entry{Dir: c.dir, Name: c.name, ID: id})
				}
			}
			id = i.dir
		})
	}
	return via
}

// hasCachedName reports whether the kernel may reach an inode without looking it up.
func (p *paths) hasCachedName(id namespace.Inode) bool {
	now := time.Now()
	return slices.ContainsFunc(p.inodes.get(id).cached, func(c cachedName) bool { return now.Before(c.until) })
}

// distrust keeps names from being cached for a while. A retry then can't find the same name out of date again.
func (p *paths) distrust(moved []namespace.Entry) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.volatile == nil || len(p.volatile) >= maxRetrying {
		p.volatile = make(map[entryName]time.Time)
	}
	for _, e := range moved {
		p.volatile[entryName{e.Dir, e.Name}] = time.Now().Add(volatileFor)
	}
}

// mayRefuse reports whether a request may fail with ESTALE. at is its thread's retry stage. A caller without a PID
// waits until the names cached before the first such caller expire, so that its retry finds none.
func (p *paths) mayRefuse(ctx context.Context, in *fuse.InHeader, at stage) bool {
	if in.Pid != 0 {
		return at == noRetry
	}
	cached := len(p.cachedPath(node(in))) > 0
	for ctx.Err() == nil && len(p.cachedPath(node(in))) > 0 {
		time.Sleep(watchEvery)
	}
	return cached
}

// queryVia queries an inode, or a name in it, and also checks whether the kernel reached it by stale names.
// With data, the result includes those of a small file.
func (m *mount) queryVia(ctx context.Context, id namespace.Inode, name string, data bool) (*wire.QueryResult, error) {
	a, err := m.client.Dirs().Lookup(ctx, &wire.Query{Inode: id, Name: name, Via: m.paths.cachedPath(id), Data: data})
	if a == nil {
		return &wire.QueryResult{}, err
	}
	if m.generation.Store(a.Generation); len(a.Moved) > 0 {
		m.paths.distrust(a.Moved)
	}
	return a, err
}
