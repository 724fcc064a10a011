// Package hosts resolves the host names that instances register, and caches their addresses.
//
// An expired entry is still used while it is refreshed, so only the first query for a name waits for the resolver.
package hosts

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"gopherwood/internal/platform/concurrent"
)

const (
	// freshFor is how long addresses are used before they are looked up again, and retryAfter the same for a failure.
	freshFor   = 30 * time.Second
	retryAfter = 5 * time.Second
	// staleFor is how long addresses outlast a resolver that fails.
	staleFor = 10 * time.Minute
	// lookupTimeout bounds one lookup. maxWait bounds a caller's wait, and is less than a stub resolver's timeout.
	lookupTimeout = 10 * time.Second
	maxWait       = 1500 * time.Millisecond
	// MaxLookups run at a time; each takes two descriptors. maxQueued more wait for their turn.
	MaxLookups = 8
	maxQueued  = 4096
	// maxWaiting callers wait at a time. Others get what is cached.
	maxWaiting = 1024
	// maxEntries bounds the cache, and maxAddrs one entry.
	maxEntries = 1 << 17
	maxAddrs   = 32
	// warnEvery is how often a failed lookup is logged.
	warnEvery = time.Minute
)

// ownName is what Debian's /etc/hosts resolves the machine's own name to. It is useless on other machines.
var ownName = netip.AddrFrom4([4]byte{127, 0, 1, 1})

// Config configures a Cache.
type Config struct {
	Lookup func(ctx context.Context, host string) ([]netip.Addr, error) // nil: the system's resolver
	Self   []netip.Addr                                                 // this machine's addresses
	Log    *slog.Logger                                                 // nil: slog.Default()
}

// Cache has the addresses of host names. It is safe for concurrent use.
type Cache struct {
	cfg     Config
	running chan struct{}
	waiting chan struct{}

	mu sync.Mutex
	// guarded by mu
	entries map[string]*entry
	queued  int
	warned  time.Time
	swept   time.Time
}

type entry struct {
	addrs    []netip.Addr
	resolved time.Time     // when addrs were found
	expires  time.Time     // zero until the first lookup has ended
	done     chan struct{} // of the running lookup; nil: none
}

// New returns an empty cache.
func New(cfg Config) *Cache {
	if cfg.Lookup == nil {
		cfg.Lookup = func(ctx context.Context, host string) ([]netip.Addr, error) {
			return net.DefaultResolver.LookupNetIP(ctx, "ip", host)
		}
	}
	cfg.Log = cmp.Or(cfg.Log, slog.Default())
	return &Cache{cfg: cfg, running: make(chan struct{}, MaxLookups), waiting: make(chan struct{}, maxWaiting), entries: map[string]*entry{}}
}

// Resolve returns the addresses of each host, which may be an address itself. It waits a short time for names that are not
// cached. The caller must not change the addresses.
func (c *Cache) Resolve(hosts []string) [][]netip.Addr {
	addrs, pending := c.cached(hosts)
	if len(pending) == 0 {
		return addrs
	}
	select {
	case c.waiting <- struct{}{}:
		defer func() { <-c.waiting }()
	default:
		return addrs
	}
	ctx, cancel := context.WithTimeout(context.Background(), maxWait)
	defer cancel()
	for _, done := range pending {
		_ = concurrent.Await(ctx, done) // what has not come is left out
	}
	return c.Cached(hosts)
}

// Cached is Resolve without the wait.
func (c *Cache) Cached(hosts []string) [][]netip.Addr {
	addrs, _ := c.cached(hosts)
	return addrs
}

func (c *Cache) cached(hosts []string) (addrs [][]netip.Addr, pending []<-chan struct{}) {
	addrs = make([][]netip.Addr, len(hosts))
	for i, host := range hosts {
		if a, err := netip.ParseAddr(host); err == nil {
			addrs[i] = []netip.Addr{a.Unmap()}
			continue
		}
		var done <-chan struct{}
		if addrs[i], done = c.get(strings.ToLower(host)); done != nil {
			pending = append(pending, done)
		}
	}
	return addrs, pending
}

// get starts a lookup if one is due. done is not nil if there is nothing to answer with until it has ended.
func (c *Cache) get(host string) (addrs []netip.Addr, done <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	c.sweepLocked(now)
	e := c.entries[host]
	if e == nil {
		if len(c.entries) >= maxEntries {
			return nil, nil
		}
		e = &entry{}
		c.entries[host] = e
	}
	if e.addrs != nil && now.Sub(e.resolved) > staleFor {
		e.addrs, e.expires = nil, time.Time{}
	}
	if e.done == nil && !now.Before(e.expires) && c.queued < maxQueued {
		e.done = make(chan struct{})
		c.queued++
		go c.refresh(host, e)
	}
	if e.expires.IsZero() {
		return nil, e.done
	}
	return e.addrs, nil
}

// sweepLocked drops the entries that nobody has asked for lately.
func (c *Cache) sweepLocked(now time.Time) {
	if now.Sub(c.swept) >= freshFor {
		c.swept = now
		maps.DeleteFunc(c.entries, func(_ string, e *entry) bool { return e.done == nil && now.Sub(e.expires) > staleFor })
	}
}

func (c *Cache) refresh(host string, e *entry) {
	c.running <- struct{}{}
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	addrs, err := c.cfg.Lookup(ctx, host)
	cancel()
	<-c.running

	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	if err == nil {
		e.addrs, e.resolved, e.expires = c.reachable(addrs), now, now.Add(freshFor)
	} else {
		e.expires = now.Add(retryAfter)
		if failure, ok := errors.AsType[*net.DNSError](err); ok && failure.IsNotFound {
			e.addrs = nil
		}
		if now.Sub(c.warned) >= warnEvery {
			c.warned = now
			c.cfg.Log.Warn("a service instance has registered a host name that this server cannot resolve", "host", host, "error", err)
		}
	}
	close(e.done)
	e.done = nil
	c.queued--
}

// reachable sorts addresses, and makes them fit for other machines.
func (c *Cache) reachable(found []netip.Addr) (addrs []netip.Addr) {
	for _, a := range found {
		switch a = a.Unmap(); {
		case a == ownName && len(c.cfg.Self) > 0:
			addrs = append(addrs, c.cfg.Self...)
		case a.Zone() == "" && !a.IsLinkLocalUnicast():
			addrs = append(addrs, a)
		}
	}
	slices.SortFunc(addrs, netip.Addr.Compare)
	addrs = slices.Compact(addrs)
	return addrs[:min(len(addrs), maxAddrs)]
}
