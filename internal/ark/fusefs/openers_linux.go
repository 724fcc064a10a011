package fusefs

import (
	"sync"
	"time"

	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/wire"
)

// openers lets an open reuse the lookup of its own system call, instead of asking the servers again.
//
// A name whose lookup may be reused is not cached. Every system call that names it therefore looks it up, and a thread's
// last lookup is that of its open, never that of an earlier stat. Only threads that open what they look up get such names.
//
// An open can also do without a path: it can reopen an O_PATH descriptor, or use a file handle. The lookup before it is
// another system call's, so a lookup is kept for no longer than reuseWindow.
type openers struct {
	mu      sync.Mutex
	threads map[uint32]opener
}

type opener struct {
	looked    namespace.Inode // by its last lookup of a file, unless it has opened that
	lookup    *lookup         // that lookup, if it may be reused
	opens     bool            // it has opened the file before that
	statUntil time.Time       // it has not opened an uncached name, and gets cached ones until then
}

type lookup struct {
	result              *wire.QueryResult
	requested, answered time.Time
}

// noteLookup records a thread's lookup of a regular file. If it returns true, the kernel must not cache the name.
func (o *openers) noteLookup(pid uint32, result *wire.QueryResult, requested time.Time) (reusable bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.threads == nil || len(o.threads) >= maxOpeners {
		o.threads = make(map[uint32]opener)
	}
	t, now := o.threads[pid], time.Now()
	if t.lookup != nil {
		t.statUntil = now.Add(statPause)
	}
	reusable = t.opens && t.looked == 0 && len(result.Moved) == 0 && now.After(t.statUntil)
	if t.looked, t.lookup = result.Attr.ID, nil; reusable {
		t.lookup = &lookup{result, requested, now}
	}
	if pid != 0 {
		o.threads[pid] = t
	}
	return reusable
}

// forget records a lookup that has not asked the servers.
func (o *openers) forget(pid uint32) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.threads, pid)
}

// opens reports whether a thread's next lookup is probably that of an open.
func (o *openers) opens(pid uint32) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	t := o.threads[pid]
	return t.opens && t.looked == 0
}

// noteOpen records a thread's open, and returns the lookup that it may reuse, or nil.
func (o *openers) noteOpen(pid uint32, id namespace.Inode) *lookup {
	o.mu.Lock()
	defer o.mu.Unlock()
	t, ok := o.threads[pid]
	if !ok || t.looked == 0 {
		return nil
	}
	o.threads[pid] = opener{opens: t.looked == id, statUntil: t.statUntil}
	if t.looked != id || t.lookup == nil || time.Since(t.lookup.answered) > reuseWindow {
		return nil
	}
	return t.lookup
}
