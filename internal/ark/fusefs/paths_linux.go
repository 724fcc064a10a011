package fusefs

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"

	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/wire"
)

// paths checks the names that the kernel has cached on the way to an inode. If one is out of date, the request fails with
// ESTALE, and the kernel looks up the whole path again. It does that only once, so the retry has to be recognized.
type paths struct {
	known   *known
	retries retries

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

// refusal is an ESTALE for a caller without a PID. It is kept with the inode of finding.top, or else with that of the request.
type refusal struct {
	at      time.Time
	name    string // the last of the path
	retried bool   // a request has been taken for its retry
}

// finding is what a request has found out about the names that led to it.
type finding struct {
	top   namespace.Inode // the highest whose name is out of date; 0: none
	isNew bool            // some name was not known to be
}

// cache notes that the kernel gets a name, and returns for how much of a time it may cache that.
func (p *paths) cache(id namespace.Inode, n entryName, timeout time.Duration) time.Duration {
	now := time.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	if now.Before(p.volatile[n]) {
		timeout = 0
	}
	p.known.with(id, func(i *inode) {
		i.dir, i.name = n.dir, n.name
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
	p.known.with(id, func(i *inode) {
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

// to returns the cached names of an inode and of the directories above it.
func (p *paths) to(id namespace.Inode) (via []namespace.Entry) {
	now := time.Now()
	for depth := 0; id != namespace.Root && id != 0 && depth < maxCheckedDepth; depth++ {
		p.known.with(id, func(i *inode) {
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

// distrust keeps names from being cached for a while. A retry then can't find the same name out of date again.
func (p *paths) distrust(moved []namespace.Entry) (found finding) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.volatile == nil || len(p.volatile) >= maxRetrying {
		p.volatile = make(map[entryName]time.Time)
	}
	for _, e := range moved {
		n := entryName{e.Dir, e.Name}
		found = finding{e.ID, found.isNew || time.Now().After(p.volatile[n])}
		p.volatile[n] = time.Now().Add(volatileFor)
	}
	return found
}

// mayRefuse reports whether a request about an inode, or about a name in it, may fail with ESTALE. at is its thread's stage.
//
// Callers outside the mount's PID namespace all have the ID 0. Their retry ends in the same name, which has been looked up since.
// It can come to another inode and still find a name out of date: a directory's old one, which a walk from the working directory or
// by the new name does not pass. Once a retry has come, a further change is a reason to refuse again.
func (p *paths) mayRefuse(in *fuse.InHeader, at stage, name string, found finding) (may bool) {
	if in.Pid != 0 {
		return at == noRetry
	}
	lookedAt := time.Now()
	if name == "" {
		i := p.known.get(node(in))
		name, lookedAt = i.name, i.lookedAt
	}
	matches := func(r refusal) bool { return r.name == name && !lookedAt.Before(r.at) }
	p.known.with(cmp.Or(found.top, node(in)), func(i *inode) {
		recent := slices.DeleteFunc(slices.Clone(i.refused), func(r refusal) bool {
			return time.Since(r.at) > retryWindow || found.isNew && r.retried && r.name == name
		})
		if due := slices.IndexFunc(recent, func(r refusal) bool { return matches(r) && !r.retried }); due >= 0 {
			recent[due].retried = true
		}
		if may = !slices.ContainsFunc(recent, matches); may {
			recent = append(recent[max(0, len(recent)-maxRefusals+1):], refusal{at: time.Now(), name: name})
		}
		i.refused = recent
	})
	return may
}

// askVia asks about an inode, or about a name in it, and whether the kernel has come there by names that are out of date.
func (m *mount) askVia(ctx context.Context, id namespace.Inode, name string) (*wire.Answer, finding, error) {
	a, err := m.client.Ask(ctx, &wire.Query{Inode: id, Name: name, Via: m.paths.to(id)})
	if a == nil {
		return &wire.Answer{}, finding{}, err
	}
	if m.generation.Store(a.Generation); len(a.Moved) > 0 {
		return a, m.paths.distrust(a.Moved), err
	}
	return a, finding{}, err
}
