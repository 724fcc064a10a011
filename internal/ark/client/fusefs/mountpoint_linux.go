package fusefs

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// mountPoint answers stat(2) of the root and statfs(2). Service managers, df and shells call those for every mount, so they get
// the last known values when the servers do not respond.
type mountPoint struct {
	m                         *mount
	rootRefresh, spaceRefresh refresher
	space                     atomic.Pointer[cachedSpace]
}

type cachedSpace struct {
	wire.Space
	at time.Time
}

// refresher runs one refresh at a time.
type refresher struct {
	mu    sync.Mutex
	done  chan struct{} // nil: none is running
	began time.Time
}

// run starts a refresh unless one is running, and waits until that ends or is refreshWait old.
func (r *refresher) run(refresh func()) {
	r.mu.Lock()
	if r.done == nil {
		r.done, r.began = make(chan struct{}), time.Now()
		go func() {
			refresh()
			r.mu.Lock()
			defer r.mu.Unlock()
			close(r.done)
			r.done = nil
		}()
	}
	done, left := r.done, refreshWait-time.Since(r.began)
	r.mu.Unlock()
	select {
	case <-done:
	case <-time.After(left):
	}
}

// findRoot resolves Config.Subdir. The mount then stays with that directory, whatever its name.
func (p *mountPoint) findRoot(ctx context.Context) error {
	dir := path.Clean("/" + p.m.cfg.Subdir)
	if dir == "/" {
		return nil
	}
	r, err := p.m.client.Ask(ctx, &wire.Query{Path: dir, Special: true})
	if err == nil && r.Attr.Kind != namespace.Dir {
		err = syscall.ENOTDIR
	}
	if err != nil {
		return fmt.Errorf("cannot mount the subdirectory %q: %w; check --subdir, or create it with gopherwood ark mkdir", dir, err)
	}
	p.m.inodes.root.Store(uint64(r.Attr.ID))
	return nil
}

// Root returns the directory that is mounted, once Connect has succeeded.
func (fs *FS) Root() namespace.Inode { return fs.m.inodes.rootID() }

func (p *mountPoint) fetchRoot(ctx context.Context) error {
	requested := time.Now()
	a, err := p.m.client.Stat(ctx, p.m.inodes.rootID())
	if err == nil {
		p.m.inodes.fetched(a, requested)
	}
	return err
}

func (p *mountPoint) fetchSpace(ctx context.Context) error {
	s, err := p.m.client.Space(ctx, p.m.inodes.rootID())
	if err == nil {
		if p.space.Store(&cachedSpace{s, time.Now()}); s.Free == 0 {
			p.m.cache.NoteFull()
		}
	}
	return err
}

func (p *mountPoint) refresh(r *refresher, fetch func(context.Context) error) {
	if p.m.isConnected() {
		r.run(func() { _ = fetch(p.m.client.Context()) }) // other requests report it
	}
}

// attr returns the root's attributes, and when they were requested.
func (p *mountPoint) attr() (namespace.Attr, time.Time) {
	if p.m.remainingTTL(p.m.inodes.get(p.m.inodes.rootID()).fetched) == 0 {
		p.refresh(&p.rootRefresh, p.fetchRoot)
	}
	if i := p.m.inodes.get(p.m.inodes.rootID()); i.attr.ID != 0 {
		return i.attr, i.fetched
	}
	return namespace.Attr{ID: namespace.Root, Kind: namespace.Dir, Mode: 0o755}, time.Time{}
}

// recentSpace returns what df shows.
func (p *mountPoint) recentSpace() *cachedSpace {
	if time.Since(p.space.Load().at) > spaceTimeout {
		p.refresh(&p.spaceRefresh, p.fetchSpace)
	}
	return p.space.Load()
}

// checkSpace fails if a range of a file certainly needs more new space than is free. A quota takes precedence.
func (p *mountPoint) checkSpace(ctx context.Context, a namespace.Attr, from, to int64) error {
	need := to - from - min(a.Length-a.Holes, max(a.Length-from, 0))
	if need <= 0 || uint64(need) <= p.recentSpace().Free {
		return nil
	}
	s, err := p.m.client.Space(ctx, 0) // the cached figure may be old, or that of a quota
	if err != nil || uint64(need) <= s.Free {
		return err
	}
	r, err := p.m.client.Ask(ctx, &wire.Query{Inode: a.ID, Room: true})
	if err == nil && r.Room != nil && to-r.Attr.Length > max(*r.Room, 0) {
		return syscall.EDQUOT
	}
	return cmp.Or[error](err, syscall.ENOSPC)
}

// StatFs implements fuse.RawFileSystem.
func (fs *FS) StatFs(_ <-chan struct{}, _ *fuse.InHeader, out *fuse.StatfsOut) fuse.Status {
	s := fs.m.point.recentSpace()
	free := uint64(freeInodes)
	if s.FreeInodes != nil {
		free = *s.FreeInodes
	}
	*out = fuse.StatfsOut{
		Blocks: s.Total / blockBytes, Bfree: s.Free / blockBytes, Bavail: s.Free / blockBytes, Files: s.Inodes + free, Ffree: free,
		Bsize: blockBytes, Frsize: blockBytes, NameLen: namespace.MaxName,
	}
	return fuse.OK
}
