package catalog

import (
	"maps"
	"slices"
	"strings"
)

// Root is a subtree whose services have names.
type Root struct {
	Path  string // "/services"
	Label string // stands behind all names of it, if it is not "": services of another subtree may be called the same
}

// Has says whether the subtree has a node.
func (r *Root) Has(path string) bool {
	return r.Path == "/" || strings.HasPrefix(path, r.Path) && (len(path) == len(r.Path) || path[len(r.Path)] == '/')
}

// Service is one service.
type Service struct {
	Name      string     `json:"name"`
	Formats   []string   `json:"formats,omitempty"`
	Instances []Instance `json:"instances"` // by ID
	Problems  []Problem  `json:"problems,omitempty"`

	// Named says that all instances are at names, whose addresses others know.
	Named bool `json:"-"`
}

// Up is how many instances are up.
func (s *Service) Up() int {
	n := 0
	for i := range s.Instances {
		if s.Instances[i].State == Up {
			n++
		}
	}
	return n
}

// Problem is a node that can't be read.
type Problem struct {
	Path string `json:"path"`
	Why  string `json:"why"`
}

// Book has the services of some subtrees. It has no lock.
type Book struct {
	roots    []Root
	nodes    map[string]string            // each node that was told of ─▶ the name that it stands for
	records  map[string]map[string]Record // service ─▶ path ─▶ what the node says
	services map[string]*Service          // made when somebody asks
	known    map[string]int               // names, and ends of names, with how many nodes stand for them
	live     map[string]int               // services ─▶ how many instances their nodes name
	places   map[string]map[string]int    // address ─▶ service ─▶ how many instances it has there
}

// NewBook is an empty one.
func NewBook(roots []Root) *Book {
	b := &Book{roots: roots}
	b.Reset()
	return b
}

// Reset forgets everything.
func (b *Book) Reset() {
	b.nodes, b.records, b.services, b.known = map[string]string{}, map[string]map[string]Record{}, map[string]*Service{}, map[string]int{}
	b.places, b.live = map[string]map[string]int{}, map[string]int{}
}

// Roots are its subtrees.
func (b *Book) Roots() []Root { return b.roots }

// root is the subtree of a node, the smallest of several.
func (b *Book) root(path string) (r *Root) {
	for i := range b.roots {
		if o := &b.roots[i]; o.Has(path) && (r == nil || len(o.Path) > len(r.Path)) {
			r = o
		}
	}
	return r
}

// Put notes a node that is there, new or changed.
func (b *Book) Put(path string, data []byte) {
	b.Drop(path)
	root := b.root(path)
	if root == nil {
		return
	}
	r, ok := Read(root.Path, path, data)
	if !ok { // a service may have no instances now
		if path != root.Path {
			r.Service = name(strings.Split(strings.Trim(strings.TrimPrefix(path, root.Path), "/"), "/"))
		}
		b.note(path, root.under(r.Service))
		return
	}
	r.Service, r.root = root.under(r.Service), root
	b.note(path, r.Service)
	if b.records[r.Service] == nil {
		b.records[r.Service] = map[string]Record{}
	}
	b.records[r.Service][path] = r
	b.place(&r, 1)
	delete(b.services, r.Service)
}

// under is a name with the subtree's label.
func (r *Root) under(name string) string {
	switch {
	case r.Label == "" || strings.HasPrefix(name, "/"): // the latter is none
		return name
	case name == "":
		return r.Label
	}
	return name + "." + r.Label
}

// note counts a name, and all that it ends with.
func (b *Book) note(path, name string) {
	b.nodes[path] = name
	b.count(name, 1)
}

func (b *Book) count(name string, by int) {
	for name != "" {
		if b.known[name] += by; b.known[name] == 0 {
			delete(b.known, name)
		}
		_, name, _ = strings.Cut(name, ".")
	}
}

// Drop notes that a node is gone.
func (b *Book) Drop(path string) {
	name, there := b.nodes[path]
	if !there {
		return
	}
	delete(b.nodes, path)
	b.count(name, -1)
	if records := b.records[name]; records != nil {
		r := records[path]
		b.place(&r, -1)
		if delete(records, path); len(records) == 0 {
			delete(b.records, name)
		}
		delete(b.services, name)
	}
}

// place counts the instances of a record, and their addresses.
func (b *Book) place(r *Record, by int) {
	if len(r.Instances) > 0 {
		if b.live[r.Service] += by * len(r.Instances); b.live[r.Service] == 0 {
			delete(b.live, r.Service)
		}
	}
	for i := range r.Instances {
		addr, ok := r.Instances[i].Addr()
		if !ok {
			continue
		}
		key := addr.String()
		services := b.places[key]
		if services == nil {
			services = map[string]int{}
			b.places[key] = services
		}
		if services[r.Service] += by; services[r.Service] == 0 {
			delete(services, r.Service)
		}
		if len(services) == 0 {
			delete(b.places, key)
		}
	}
}

// At are the services that have an instance at an address, sorted.
func (b *Book) At(addr string) []string { return slices.Sorted(maps.Keys(b.places[addr])) }

// Made is Service if that has been asked for since the last change; false: it has not.
func (b *Book) Made(name string) (s *Service, made bool) {
	if s = b.services[name]; s != nil {
		return s, true
	}
	return nil, b.records[name] == nil
}

// Known says whether there is a service of that name, be it without instances, or one whose name ends so.
func (b *Book) Known(name string) bool { return b.known[name] > 0 }

// Service is a service; nil: there is none, or it has no records. It stays as it is.
func (b *Book) Service(name string) *Service {
	if s := b.services[name]; s != nil {
		return s
	}
	records := b.records[name]
	if records == nil {
		return nil
	}
	s := &Service{Name: name, Instances: []Instance{}}
	leader, first := "", b.first(records)
	for _, path := range slices.Sorted(maps.Keys(records)) {
		r := records[path]
		if r.root != first && len(r.Instances)+len(r.Leader) > 0 {
			s.Problems = append(s.Problems, Problem{path, "another subtree has a service of that name: give one of them a label, as " + r.root.Path + "=label"})
			continue
		}
		if !slices.Contains(s.Formats, r.Format) {
			s.Formats = append(s.Formats, r.Format)
		}
		if r.Problem != "" {
			s.Problems = append(s.Problems, Problem{path, r.Problem})
		}
		if r.Leader != "" {
			leader = r.Leader
		}
		s.Instances = append(s.Instances, r.Instances...)
	}
	s.lead(leader)
	s.Named = !slices.ContainsFunc(s.Instances, func(i Instance) bool { _, ok := i.Addr(); return ok })
	slices.SortStableFunc(s.Instances, func(a, b Instance) int { return strings.Compare(a.ID, b.ID) })
	b.services[name] = s
	return s
}

// first is the subtree whose service has a name that several have: the one that was named first.
func (b *Book) first(records map[string]Record) (first *Root) {
	for i := range b.roots {
		for _, r := range records { // in any order
			if r.root == &b.roots[i] && len(r.Instances) > 0 {
				return r.root
			}
		}
	}
	for _, r := range records { // none has instances: they are all the same
		return r.root
	}
	return nil
}

// lead gives the tags of those who lead, and of those who follow.
func (s *Service) lead(leader string) {
	first := -1
	for i := range s.Instances {
		in := &s.Instances[i]
		in.Tags = slices.Clone(in.Tags) // the record keeps its own
		if in.order != 0 && (first < 0 || in.order < s.Instances[first].order) {
			first = i
		}
		switch {
		case slices.Contains(s.Formats, "kafka") && in.ID == leader:
			in.tag("controller")
		case slices.Contains(s.Formats, "patroni") && in.ID == leader:
			if in.Meta["role"] == "standby_leader" { // of a cluster that only reads
				in.tag("standby-leader")
			} else {
				in.tag("primary")
			}
			in.tag("leader")
		case slices.Contains(s.Formats, "patroni"):
			in.tag("replica")
			if in.quiet && in.State == Up {
				in.State = Draining
			}
		}
	}
	if first >= 0 {
		s.Instances[first].tag("leader")
	}
}

// Names are those of all services that have records, sorted.
func (b *Book) Names() []string { return slices.Sorted(maps.Keys(b.records)) }

// Len is how many nodes it has.
func (b *Book) Len() int { return len(b.nodes) }

// Live is how many services have instances.
func (b *Book) Live() int { return len(b.live) }

// Holds says whether it has a node.
func (b *Book) Holds(path string) bool {
	_, there := b.nodes[path]
	return there
}
