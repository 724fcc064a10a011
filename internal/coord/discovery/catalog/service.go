package catalog

import (
	"maps"
	"slices"
	"strings"

	"gopherwood/zk"
)

// Service is one service.
type Service struct {
	Name      string     `json:"name"`
	Formats   []string   `json:"formats,omitempty"`
	Instances []Instance `json:"instances"` // by ID
	Problems  []Problem  `json:"problems,omitempty"`

	// HasHostNames says that some instance has a host name in place of an address.
	HasHostNames bool `json:"-"`

	source string // see Record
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

// Problem is a node that is left out of a service.
type Problem struct {
	Path     string `json:"path"`
	Why      string `json:"why"`
	Conflict bool   `json:"conflict,omitempty"` // it is another service, whose name is the same
}

// assemble builds a service from its records.
func (b *Book) assemble(name string, records map[string]Record) *Service {
	s := &Service{Name: name, Instances: []Instance{}}
	s.source, s.Problems = b.owner(name)
	leader := ""
	for _, path := range slices.Sorted(maps.Keys(records)) {
		r := records[path]
		if r.source != s.source && r.Problem == "" && len(b.sources[name]) > 0 {
			continue
		}
		if !slices.Contains(s.Formats, r.Format) {
			s.Formats = append(s.Formats, r.Format)
		}
		if r.Problem != "" {
			s.Problems = append(s.Problems, Problem{Path: path, Why: r.Problem})
		}
		if r.Leader != "" {
			leader = r.Leader
		}
		s.Instances = append(s.Instances, r.Instances...)
	}
	s.assignRoles(leader)
	s.drainWeightless()
	s.HasHostNames = slices.ContainsFunc(s.Instances, func(i Instance) bool { _, ok := i.Addr(); return !ok })
	slices.SortStableFunc(s.Instances, func(a, b Instance) int { return strings.Compare(a.ID, b.ID) })
	return s
}

// owner decides whose a name is if several services have it, and reports the others. It is the service in the subtree that is
// listed first, and within a subtree the one that is spelled exactly like the name. Otherwise it is nobody's: the clients of one
// must not reach another.
func (b *Book) owner(name string) (source string, conflicts []Problem) {
	sources := slices.Sorted(maps.Keys(b.sources[name]))
	rank := func(source string) int { return b.sources[name][source].rank }
	best := len(b.roots)
	for _, source := range sources {
		best = min(best, rank(source))
	}
	first := slices.DeleteFunc(slices.Clone(sources), func(source string) bool { return rank(source) != best })
	exact := slices.DeleteFunc(slices.Clone(first), func(source string) bool { return source != exactPath(source) })
	switch {
	case len(exact) == 1:
		source = exact[0]
	case len(first) == 1 && !b.Holds(exactPath(first[0])): // a service keeps its name while it has no instances
		source = first[0]
	}
	for _, other := range sources {
		why := "another service has the same name, " + name + ": rename one of them"
		if rank(other) != best {
			why = "another subtree has a service of that name: give one of them a label, as " + b.roots[rank(other)].Path + "=label"
		}
		if other != source {
			conflicts = append(conflicts, Problem{Path: other, Why: why, Conflict: true})
		}
	}
	return source, conflicts
}

// exactPath is the sibling of a service's node that is spelled as DNS spells it.
func exactPath(source string) string {
	if base := Canonical(zk.Base(source)); base != "" {
		return zk.Join(zk.Parent(source), base)
	}
	return source
}

// assignRoles tags leaders and followers.
func (s *Service) assignRoles(leader string) {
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
		case slices.Contains(s.Formats, "patroni"):
			patroniRoles(in, in.ID == leader)
		}
	}
	if first >= 0 {
		s.Instances[first].tag("leader")
	}
}

// drainWeightless takes out instances with the weight 0, unless no other one is up.
func (s *Service) drainWeightless() {
	if !slices.ContainsFunc(s.Instances, func(i Instance) bool { return i.State == Up && !i.weightless }) {
		return
	}
	for i := range s.Instances {
		if in := &s.Instances[i]; in.weightless {
			in.drain()
		}
	}
}

// Canonical is the DNS name for a service's name in any spelling; "" if there is none.
func Canonical(spelling string) string { return name([]string{strings.TrimSuffix(spelling, ".")}) }

// Index is what Lookup searches: a Book, or something that guards one.
type Index interface {
	Service(name string) *Service
	Known(name string) bool
}

// Lookup finds a service by its DNS name, in any case, or as it has registered: pay_v1 for pay-v1. A service that is known but
// has no records is returned without instances. nil: there is none.
func Lookup(in Index, spelling string) *Service {
	if s := in.Service(spelling); s != nil {
		return s
	}
	name, lower := Canonical(spelling), strings.ToLower(strings.TrimSuffix(spelling, "."))
	s := in.Service(name)
	switch {
	case s == nil && in.Known(name):
		return &Service{Name: name, Instances: []Instance{}}
	case s != nil && lower != name && s.source != "" && !strings.HasPrefix(lower+".", strings.ToLower(zk.Base(s.source))+"."):
		return nil // the name is that of a service with another spelling
	}
	return s
}

// Roles are tags that move at a failover. Their names exist even while no instance has them.
var Roles = []string{"primary", "replica", "leader", "controller", "standby-leader"}

// Select is Lookup that also takes TAG.SERVICE, for the service's instances with that tag.
func Select(in Index, spelling string) *Service {
	s := Lookup(in, spelling)
	tag, rest, _ := strings.Cut(spelling, ".")
	if s != nil && len(s.Instances) > 0 || rest == "" {
		return s
	}
	whole := Lookup(in, rest)
	if whole == nil {
		return s
	}
	tag = Label(tag)
	part := &Service{Name: tag + "." + whole.Name, Formats: whole.Formats, Instances: []Instance{}}
	for i := range whole.Instances {
		if whole.Instances[i].HasTag(tag) {
			part.Instances = append(part.Instances, whole.Instances[i])
		}
	}
	if len(part.Instances) == 0 && !slices.Contains(Roles, tag) {
		return s
	}
	return part
}
