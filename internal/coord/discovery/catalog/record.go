package catalog

import (
	"cmp"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"gopherwood/zk"
)

// State is what an instance says of itself.
type State uint8

// The states. Only who is up gets new clients.
const (
	Up       State = iota
	Draining       // out of service for now, by somebody's will
	Down           // not well, or not ready yet
)

// String is the state as people and feeds read it.
func (s State) String() string { return [...]string{"up", "draining", "down"}[s] }

// MarshalText implements encoding.TextMarshaler.
func (s State) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// Instance is one place where a service is.
type Instance struct {
	ID     string            `json:"id"`
	Host   string            `json:"host"` // an address, or a name that others resolve
	Port   uint16            `json:"port,omitempty"`
	Secure bool              `json:"secure,omitempty"` // the port wants TLS
	Ports  map[string]uint16 `json:"ports,omitempty"`  // others, by name
	Hosts  map[string]string `json:"hosts,omitempty"`  // of those that are not at Host
	Tags   []string          `json:"tags,omitempty"`   // by which it can be asked for: role, version, zone; each a label of a host name
	Meta   map[string]string `json:"meta,omitempty"`
	Weight uint16            `json:"weight,omitempty"` // 0: as everybody's
	State  State             `json:"state"`
	Path   string            `json:"-"` // of the node that says so

	order      int64 // in an election: the lowest leads
	quiet      bool  // it takes clients only while it leads
	weightless bool  // it has registered with the weight 0
}

// Addr is the instance's address; false: Host is a name.
func (i *Instance) Addr() (netip.Addr, bool) {
	a, err := netip.ParseAddr(i.Host)
	return a.Unmap(), err == nil
}

// At is the host and the number of a named port; with "" those of the main one.
func (i *Instance) At(port string) (host string, number uint16) {
	if port == "" {
		return i.Host, i.Port
	}
	return cmp.Or(i.Hosts[port], i.Host), i.Ports[port]
}

// Endpoint is "host:port".
func (i *Instance) Endpoint() string {
	host := i.Host
	if strings.Contains(host, ":") {
		host = "[" + host + "]"
	}
	return host + ":" + strconv.Itoa(int(i.Port))
}

// HasTag says whether the instance has a tag.
func (i *Instance) HasTag(tag string) bool { return slices.Contains(i.Tags, tag) }

func (i *Instance) tag(text string) {
	if l := Label(text); l != "" && len(i.Tags) < maxTags && !i.HasTag(l) {
		i.Tags = append(i.Tags, l)
	}
}

// namedPort adds a port. Without a host it is at the instance's; with an invalid one it is left out.
func (i *Instance) namedPort(name, host string, port uint16) {
	name = Label(name)
	if name == "" || host != "" && !isHost(host) {
		return
	}
	i.Ports = put(i.Ports, name, port)
	if host != "" && host != i.Host {
		i.Hosts = put(i.Hosts, name, host)
	}
}

func (i *Instance) weigh(weight int) {
	i.Weight, i.weightless = uint16(min(max(weight, 0), 0xffff)), weight <= 0
}

func (i *Instance) drain() {
	if i.State == Up {
		i.State = Draining
	}
}

func (i *Instance) meta(key, value string) {
	if value != "" {
		i.Meta = put(i.Meta, key, value)
	}
}

// Record is what one node says.
type Record struct {
	Service   string // its name
	Format    string // of the data: who writes such
	Instances []Instance
	Leader    string // the ID of the instance that leads, if the node says that and nothing else
	Problem   string // why it can't be read

	source string // the path that stands for the service: records with another one are of another service
	rank   int    // index of its subtree in a Book
}

// Label makes a label of a host name out of any text; "" if nothing of it can be in one.
func Label(text string) string {
	var b strings.Builder
	for i := range len(text) {
		switch c := text[i]; {
		case c >= 'A' && c <= 'Z':
			b.WriteByte(c + 'a' - 'A')
		case c >= 'a' && c <= 'z' || c >= '0' && c <= '9':
			b.WriteByte(c)
		case b.Len() > 0:
			b.WriteByte('-')
		}
	}
	l := strings.TrimRight(b.String(), "-")
	if len(l) > maxLabelBytes {
		return ""
	}
	return l
}

// name is a service's, from the elements of a path below its subtree; "" if DNS can't have it.
func name(elements []string) string {
	var labels []string
	for i := len(elements) - 1; i >= 0; i-- {
		for part := range strings.SplitSeq(elements[i], ".") {
			l := Label(part)
			if l == "" {
				return ""
			}
			labels = append(labels, l)
		}
	}
	text := strings.Join(labels, ".")
	if len(text) > maxNameBytes {
		return ""
	}
	return text
}

// node is one whose record is read.
type node struct {
	path  string
	above []string // the elements of the path below the subtree, without the last
	base  string
	data  []byte
}

// parent is the n-th element from the end, behind the last; 1 is the node above. "": there is none.
func (n *node) parent(i int) string {
	p := n.path
	for range i {
		p = zk.Parent(p)
	}
	return zk.Base(p)
}

// record begins one. Its service is named by the path above the node without the last skip elements, or otherwise if nothing
// is left.
func (n *node) record(format string, skip int, otherwise string) Record {
	r := Record{Service: otherwise, Format: format, source: n.path}
	for range skip + 1 {
		r.source = zk.Parent(r.source)
	}
	if len(n.above) > skip {
		r.Service = name(n.above[:len(n.above)-skip])
	}
	return r
}

// Read reads a node below a subtree. false: it says nothing of services; it may have children that do.
func Read(root, path string, data []byte) (Record, bool) {
	n := &node{path: path, base: zk.Base(path), data: data}
	rel := strings.Trim(strings.TrimPrefix(path, strings.TrimSuffix(root, "/")), "/")
	if elements := strings.Split(rel, "/"); rel != "" {
		n.above = elements[:len(elements)-1]
	}
	for _, read := range formats {
		if r, ok := read(n); ok {
			if r.Service == "" {
				r.Service, r.Instances, r.Leader = path, nil, ""
				r.Problem = "its path is not a valid DNS name: an element is too long, or contains no letter or digit"
			}
			for i := range r.Instances {
				r.Instances[i].Path = path
			}
			return r, true
		}
	}
	return Record{}, false
}

// formats are tried in this order. Those that go by the path come first.
var formats = []func(*node) (Record, bool){dubboProvider, solrNode, hbaseServer, election, kafkaController, patroniLeader, byData}
