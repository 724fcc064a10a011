package detector

import (
	"cmp"
	"maps"
	"slices"
)

// Kind classifies complaints and faults. The numbers are part of the protocol.
type Kind uint8

// The kinds. A Complaint has one of the first five.
const (
	Unreachable  Kind = iota + 1 // the server does not respond
	SlowUpload                   // it receives data much more slowly than the other servers
	SlowDownload                 // it sends data much more slowly
	SlowResponse                 // the round trip to its main port is much longer
	SlowRaft                     // likewise for its Raft port
	Stalled                      // it does not acknowledge writes
	Isolated                     // it can't reach other servers
	SlowDisk
)

// Complaint is what a server or a client has observed of a server.
type Complaint struct {
	Kind   Kind   `cbor:"1,keyasint"`
	Server uint16 `cbor:"2,keyasint"`
	// For SlowUpload and SlowDownload: the bytes per second of a request to this server, and to a typical other one.
	// Without Usual, the complaint only leads to a SpeedTest.
	Rate  int64 `cbor:"3,keyasint,omitempty"`
	Usual int64 `cbor:"4,keyasint,omitempty"`
	// Harmless is for a client's Unreachable: none of its writes wait for the server, and its reads use other replicas.
	Harmless bool `cbor:"5,keyasint,omitempty"`
}

// Observer is a server, or else a client.
type Observer struct {
	Server  uint16 `cbor:"1,keyasint,omitempty"`
	Host    string `cbor:"2,keyasint,omitempty"` // the client's address; all clients of a host count as one
	Process uint64 `cbor:"3,keyasint,omitempty"` // tells those clients apart
}

// observation is an observer's last observation.
type observation struct {
	at         int64
	complaints []lasting
}

type lasting struct {
	Complaint
	since int64
}

// Observe replaces the complaints of an observer.
func (d *Detector) Observe(now int64, w Observer, complaints []Complaint) {
	old := d.observers[w]
	if len(complaints) == 0 || (old == nil && w.Server == 0 && len(d.observers) >= maxObservers) {
		delete(d.observers, w)
		return
	}
	since := make(map[Complaint]int64)
	if old != nil {
		for _, c := range old.complaints {
			since[Complaint{Kind: c.Kind, Server: c.Server}] = c.since
		}
	}
	t := &observation{at: now}
	for _, c := range complaints[:min(len(complaints), MaxComplaints)] {
		at, known := since[Complaint{Kind: c.Kind, Server: c.Server}]
		if !known {
			at = now
		}
		if c.Server != w.Server {
			t.complaints = append(t.complaints, lasting{c, at})
		}
	}
	d.observers[w] = t
}

// eachObserver visits the observers in a fixed order.
func (d *Detector) eachObserver(visit func(Observer, []lasting)) {
	for _, w := range slices.SortedFunc(maps.Keys(d.observers), func(a, b Observer) int {
		return cmp.Or(cmp.Compare(a.Server, b.Server), cmp.Compare(a.Host, b.Host), cmp.Compare(a.Process, b.Process))
	}) {
		visit(w, d.observers[w].complaints)
	}
}

// accusers returns the servers and the client hosts that can't reach a server, of those whose complaints count.
func (d *Detector) accusers(id uint16, counts func(lasting) bool) (servers []uint16, hosts []string) {
	accuses := func(c lasting) bool { return c.Kind == Unreachable && c.Server == id && counts(c) }
	for w, o := range d.observers {
		switch {
		case !slices.ContainsFunc(o.complaints, accuses):
		case w.Server != 0:
			servers = append(servers, w.Server)
		default:
			hosts = append(hosts, w.Host)
		}
	}
	return sortedSet(servers), sortedSet(hosts)
}

// mostClients reports whether some hosts are at least two, and the majority of those that transfer data.
func (v View) mostClients(hosts []string) bool {
	return len(hosts) >= 2 && 2*len(hosts) > len(sortedSet(slices.Concat(hosts, v.ClientHosts)))
}
