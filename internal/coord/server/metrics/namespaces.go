package metrics

import (
	"bytes"
	"maps"
	"sync"
	"sync/atomic"
)

// Namespaces is the sizes of requests by namespace, the first element of their paths (ZooKeeper's
// PathUtils.getTopNamespace). Any goroutine adds, by way of a NamespaceSpan, and waits for nobody once a namespace is
// known; any reads.
type Namespaces struct {
	known atomic.Pointer[map[string]*Spread] // copied to add one

	mu sync.Mutex // of those who add one
}

// otherNamespaces stands for all beyond maxNamespaces. No path has it.
const otherNamespaces = "/"

func (n *Namespaces) find(name []byte) *Spread {
	if known := n.known.Load(); known != nil {
		if s := (*known)[string(name)]; s != nil {
			return s
		}
		if s := (*known)[otherNamespaces]; s != nil { // the table is full
			return s
		}
	}
	return n.add(string(name))
}

func (n *Namespaces) add(name string) *Spread {
	n.mu.Lock()
	defer n.mu.Unlock()
	all := map[string]*Spread{}
	if known := n.known.Load(); known != nil {
		all = maps.Clone(*known)
	}
	if _, known := all[name]; !known && len(all) >= maxNamespaces {
		name = otherNamespaces
	}
	if all[name] == nil {
		all[name] = new(Spread)
		n.known.Store(&all)
	}
	return all[name]
}

// Count notes a request of no size.
func (n *Namespaces) Count(name string) { n.find([]byte(name)).Add(0) }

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
	if known := n.known.Load(); known != nil {
		for name, s := range *known {
			all[name] = s.Summary()
		}
	}
	return all
}

// NamespaceSpan gathers requests on one goroutine, to be handed to Namespaces when another namespace follows and by
// Flush.
type NamespaceSpan struct {
	name                  []byte
	count, sum, low, high int64
}

// Add takes in a request with so many bytes beside its path, which must stay as it is until Flush. The root belongs to
// no namespace.
func (p *NamespaceSpan) Add(to *Namespaces, path []byte, size int) {
	if n := len(p.name); n > 0 && n+1 < len(path) && path[n+1] == '/' && bytes.Equal(path[1:n+1], p.name) { // as mostly
		p.take(len(path) + size)
		return
	}
	if name := namespaceOf(path); len(name) > 0 {
		if !bytes.Equal(name, p.name) {
			p.Flush(to)
			p.name = name
		}
		p.take(len(path) + size)
	}
}

// AddString is Add for a path that may change; the span is used for AddString alone.
func (p *NamespaceSpan) AddString(to *Namespaces, path string, size int) {
	if n := len(p.name); n > 0 && n+1 < len(path) && path[n+1] == '/' && path[1:n+1] == string(p.name) { // as mostly
		p.take(len(path) + size)
		return
	}
	if name := namespaceOf(path); len(name) > 0 {
		if name != string(p.name) {
			p.Flush(to)
			p.name = append(p.name[:0], name...)
		}
		p.take(len(path) + size)
	}
}

// namespaceOf is the first element of a path; empty for the root.
func namespaceOf[T string | []byte](path T) T {
	end := 1
	for end < len(path) && path[end] != '/' {
		end++
	}
	return path[min(1, len(path)):min(end, len(path))]
}

func (p *NamespaceSpan) take(size int) {
	n := int64(size)
	if p.count++; p.count == 1 || n < p.low {
		p.low = n
	}
	p.sum, p.high = p.sum+n, max(p.high, n)
}

// Flush hands over what was gathered.
func (p *NamespaceSpan) Flush(to *Namespaces) {
	if p.count == 0 {
		return
	}
	to.find(p.name).addSpan(p.count, p.sum, p.low, p.high)
	p.count, p.sum, p.low, p.high = 0, 0, 0, 0
}
