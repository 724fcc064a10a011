package detector

import (
	"fmt"
	"strings"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/platform/lists"
)

// Fault is something that is wrong with a server that runs.
type Fault struct {
	Kind   Kind   `cbor:"1,keyasint"`
	Server uint16 `cbor:"2,keyasint"`
	Disk   int    `cbor:"3,keyasint"` // or topology.AllDisks
	// Servers and Clients have complained of it. For Isolated, Servers are those that it can't reach.
	Servers  []uint16 `cbor:"4,keyasint,omitempty"`
	Clients  []string `cbor:"5,keyasint,omitempty"`
	Ms       int64    `cbor:"6,keyasint,omitempty"` // for SlowDisk: the duration of a sync
	Excluded bool     `cbor:"7,keyasint,omitempty"`
	Avoid    bool     `cbor:"8,keyasint,omitempty"`
	Blocking bool     `cbor:"9,keyasint,omitempty"` // writes are waiting for it
}

// Covers reports whether a fault concerns a disk.
func (f *Fault) Covers(s topology.Slot) bool {
	return topology.Exclusion{Server: f.Server, Disk: f.Disk}.Covers(s)
}

// String describes the fault for an operator.
func (f Fault) String() string {
	who := fmt.Sprint("server ", f.Server)
	if f.Disk != topology.AllDisks {
		who = fmt.Sprintf("disk %d of server %d", f.Disk, f.Server)
	}
	switch f.Kind {
	case Unreachable:
		return fmt.Sprintf("%s can't be reached by %s", who, f.observers())
	case Isolated:
		return fmt.Sprintf("%s can't reach %s", who, f.observers())
	case Stalled:
		return fmt.Sprintf("%s does not acknowledge the writes of %s in time", who, f.observers())
	case SlowDisk:
		return fmt.Sprintf("%s is slow: a sync takes %d ms", who, f.Ms)
	case SlowUpload, SlowDownload: // a full queue in one direction delays the other too
		return fmt.Sprintf("%s is slow: it transfers data much more slowly than the other servers", who)
	case SlowResponse:
		return fmt.Sprintf("%s is slow: the round trip to its main port is much longer than to the other servers", who)
	case SlowRaft:
		return fmt.Sprintf("%s is slow: the round trip to its Raft port is much longer than to the other servers", who)
	}
	return fmt.Sprintf("%s has a fault of kind %d", who, f.Kind)
}

// observers lists the first of the servers and clients.
func (f Fault) observers() string {
	all := lists.Map(f.Servers, func(id uint16) string { return fmt.Sprint("server ", id) })
	for _, host := range f.Clients {
		all = append(all, fmt.Sprintf("the client at %q", host))
	}
	if len(all) > maxNamed {
		return fmt.Sprintf("%s and %d more", strings.Join(all[:maxNamed], ", "), len(all)-maxNamed)
	}
	return strings.Join(all, ", ")
}
