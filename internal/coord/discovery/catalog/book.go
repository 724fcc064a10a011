package catalog

import (
	"maps"
	"slices"
	"strings"
)

const (
	// DefaultSubtrees are where Curator, Spring Cloud, Dubbo, Patroni, Kafka, Solr and HBase register by default.
	DefaultSubtrees = "/services,/dubbo,/service,/brokers,/controller,/live_nodes,/hbase"
	// DefaultZone is the DNS zone in which services are published by default.
	DefaultZone = "gopherwood"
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

// Book has the services of some subtrees. It has no lock.
type Book struct {
	roots    []Root
	nodes    map[string]string            // each node that was told of ─▶ the name that it stands for
	records  map[string]map[string]Record // service ─▶ path ─▶ what the node says
	services map[string]*Service          // made when somebody asks
	known    map[string]int               // names, and ends of names, with how many nodes stand for them
	sources  map[string]map[string]source // name ─▶ path ─▶ a service with instances that has the name
	places   map[string]map[string]int    // address ─▶ service ─▶ how many instances it has there
}

// source is a service as it has registered. Several may have one name.
type source struct {
	instances int
	rank      int // index of its subtree
}

// NewBook is an empty one.
func NewBook(roots []Root) *Book {
	return &Book{
		roots: roots, nodes: map[string]string{}, records: map[string]map[string]Record{},
		services: map[string]*Service{}, known: map[string]int{},
		sources: map[string]map[string]source{}, places: map[string]map[string]int{},
	}
}

// root is the index of a node's subtree, the smallest of several; -1: it is in none.
func (b *Book) root(path string) int {
	at := -1
	for i := range b.roots {
		if o := &b.roots[i]; o.Has(path) && (at < 0 || len(o.Path) > len(b.roots[at].Path)) {
			at = i
		}
	}
	return at
}

// Put notes a node that is there, new or changed.
func (b *Book) Put(path string, data []byte) {
	b.Drop(path)
	rank := b.root(path)
	if rank < 0 {
		return
	}
	root := &b.roots[rank]
	r, ok := Read(root.Path, path, data)
	if !ok { // a service may have no instances now
		if path != root.Path {
			r.Service = name(strings.Split(strings.Trim(strings.TrimPrefix(path, root.Path), "/"), "/"))
		}
		b.note(path, root.under(r.Service))
		return
	}
	r.Service, r.rank = root.under(r.Service), rank
	b.note(path, r.Service)
	b.records[r.Service] = put(b.records[r.Service], path, r)
	b.place(&r, 1)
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
	delete(b.services, name)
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
		drop(b.records, name, path)
		delete(b.services, name)
	}
}

// place counts the instances of a record, and their addresses.
func (b *Book) place(r *Record, by int) {
	if len(r.Instances) > 0 {
		b.countSource(r, by)
	}
	for i := range r.Instances {
		addr, ok := r.Instances[i].Addr()
		if !ok {
			continue
		}
		key := addr.String()
		n := b.places[key][r.Service] + by
		b.places[key] = put(b.places[key], r.Service, n)
		if n == 0 {
			drop(b.places, key, r.Service)
		}
	}
}

func (b *Book) countSource(r *Record, by int) {
	n := b.sources[r.Service][r.source].instances + by*len(r.Instances)
	b.sources[r.Service] = put(b.sources[r.Service], r.source, source{n, r.rank})
	if n == 0 {
		drop(b.sources, r.Service, r.source)
	}
}

// put sets an entry of a map, which it makes if that is nil.
func put[V any](m map[string]V, key string, value V) map[string]V {
	if m == nil {
		m = make(map[string]V)
	}
	m[key] = value
	return m
}

// drop deletes an entry of an inner map, and that map with its last entry.
func drop[V any](m map[string]map[string]V, outer, inner string) {
	delete(m[outer], inner)
	if len(m[outer]) == 0 {
		delete(m, outer)
	}
}

// Shadowing are the services, sorted, whose name is also TAG.SERVICE of another one. They hide that tag.
func (b *Book) Shadowing() (names []string) {
	for name := range b.sources { // sorted below
		tag, rest, _ := strings.Cut(name, ".")
		if b.sources[rest] != nil && (slices.Contains(Roles, tag) || b.hasTag(rest, tag)) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

func (b *Book) hasTag(name, tag string) bool {
	for _, r := range b.records[name] { // in any order
		if slices.ContainsFunc(r.Instances, func(i Instance) bool { return i.HasTag(tag) }) {
			return true
		}
	}
	return false
}

// Conflicts is how many names are claimed by several services with instances.
func (b *Book) Conflicts() int {
	n := len(b.Shadowing())
	for _, sources := range b.sources { // in any order
		if len(sources) > 1 {
			n++
		}
	}
	return n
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
	s := b.assemble(name, records)
	b.services[name] = s
	return s
}

// Names are those of all services that have records, sorted.
func (b *Book) Names() []string { return slices.Sorted(maps.Keys(b.records)) }

// Len is how many nodes it has.
func (b *Book) Len() int { return len(b.nodes) }

// Live is how many services have instances.
func (b *Book) Live() int { return len(b.sources) }

// Holds says whether it has a node.
func (b *Book) Holds(path string) bool {
	_, there := b.nodes[path]
	return there
}
