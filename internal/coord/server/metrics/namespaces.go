package metrics

import (
	"cmp"
	"maps"
	"strings"
	"sync"
	"sync/atomic"
)

// Namespaces is the sizes of requests by namespace, the first element of their paths (ZooKeeper's
// PathUtils.getTopNamespace). Any goroutine adds, by way of a NamespaceSpan, and waits for nobody once a namespace is
// known; any reads.
type Namespaces struct {
	known atomic.Pointer[map[string]*namespace] // copied to add one

	mu sync.Mutex // of those who add one
}

// namespace is one of them.
type namespace struct {
	path string // of its top-level znode
	Spread
}

// OtherNamespaces stands for all beyond MaxNamespaces. No path has it.
const OtherNamespaces = "/"

// NamespaceOf is the first element of a path; empty for the root.
func NamespaceOf(path string) string {
	name, _, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	return name
}

// has reports whether a path is in the namespace.
func (n *namespace) has(path string) bool {
	rest, ok := strings.CutPrefix(path, n.path)
	return ok && (rest == "" || rest[0] == '/')
}

// all must not be changed.
func (n *Namespaces) all() map[string]*namespace {
	if known := n.known.Load(); known != nil {
		return *known
	}
	return nil
}

// lookup returns nil if a namespace has yet to be added.
func (n *Namespaces) lookup(name string) *namespace {
	all := n.all()
	return cmp.Or(all[name], all[OtherNamespaces])
}

func (n *Namespaces) find(name string) *namespace {
	if found := n.lookup(name); found != nil {
		return found
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if found := n.lookup(name); found != nil {
		return found
	}
	if len(n.all()) >= MaxNamespaces {
		name = OtherNamespaces
	}
	added := &namespace{path: "/" + name}
	grown := map[string]*namespace{added.path[1:]: added} // the caller's name may be part of a buffer
	maps.Copy(grown, n.all())
	n.known.Store(&grown)
	return added
}

// Count notes a request of no size.
func (n *Namespaces) Count(name string) { n.find(name).Add(0) }

// Counts is how many requests each namespace has had.
func (n *Namespaces) Counts() Keyed {
	all := Keyed{}
	for name, s := range n.Summaries() {
		all[name] = s.Count
	}
	return all
}

// Summaries is what is shown of them.
func (n *Namespaces) Summaries() ByKey[Summary] {
	all := ByKey[Summary]{}
	for name, s := range n.all() {
		all[name] = s.Summary()
	}
	return all
}

// NamespaceSpan gathers requests on one goroutine, to be handed to Namespaces when another namespace follows and by
// Flush.
type NamespaceSpan struct {
	of    *namespace
	sizes Span
}

// Add takes in a request with so many bytes beside its path. The root belongs to no namespace.
func (p *NamespaceSpan) Add(to *Namespaces, path string, size int) {
	if p.of == nil || !p.of.has(path) {
		name := NamespaceOf(path)
		if name == "" {
			return
		}
		if next := to.find(name); next != p.of {
			p.Flush()
			p.of = next
		}
	}
	p.sizes.Add(int64(len(path) + size))
}

// Flush hands over what was gathered.
func (p *NamespaceSpan) Flush() {
	if p.sizes.seen > 0 {
		p.of.addSpan(p.sizes)
		p.sizes = Span{}
	}
}
