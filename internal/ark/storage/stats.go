package storage

import (
	"sync/atomic"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/storage/chunkstore"
)

// counters are a disk's, since the server started.
type counters struct {
	read, written, scrubbed, moved atomic.Int64 // bytes
	corruptions, repairs           atomic.Int64 // chunks
	scrubbedAt                     atomic.Int64 // end of the last pass, in seconds since 1970
}

// Stats are a server's disk statistics.
type Stats struct {
	HeartbeatAge time.Duration // since the last one that the metadata leader has answered
	Unready      string        // why the leader considers the server not ready
	Disks        []DiskStats   // by place
}

// DiskStats describes a disk. Totals count from the start of the server.
type DiskStats struct {
	Dir    string
	State  wire.DiskState
	SyncMs int64 // of a typical sync; negative while it is out of service
	chunkstore.Summary
	Replicas int // of chains, without those that are being added or deleted
	Serving  int // those that are up to date
	Moving   int // those that are being added or deleted

	ReadBytes, WrittenBytes, ScrubbedBytes int64
	MovedBytes                             int64 // sent to fill new replicas
	Corruptions, Repairs                   int64
	ScrubCompleted                         int64 // seconds since 1970; 0: never
}

// Stats returns the current statistics. It never waits for a disk.
func (s *Server) Stats() Stats {
	all := Stats{HeartbeatAge: s.heartbeater.Age(), Unready: valueOf(&s.heartbeater.unready)}
	f, _ := s.cfg.Router.Cluster()
	for _, d := range s.disks {
		c := &d.counters
		one := DiskStats{
			Dir: d.dir, State: d.state(), SyncMs: d.typicalSyncMs(),
			ReadBytes: c.read.Load(), WrittenBytes: c.written.Load(), ScrubbedBytes: c.scrubbed.Load(),
			Corruptions: c.corruptions.Load(), Repairs: c.repairs.Load(), ScrubCompleted: c.scrubbedAt.Load(), MovedBytes: c.moved.Load(),
		}
		if d.Disk != nil {
			one.Summary = d.Summary()
		}
		for _, t := range d.targets() {
			one.count(t.id, t.knownChain(), &f)
		}
		all.Disks = append(all.Disks, one)
	}
	return all
}

// count adds a target. Until the leader has sent it its chain, the routing table says whether it is part of a move.
func (d *DiskStats) count(id topology.TargetID, known topology.Chain, f *topology.Cluster) {
	c := &known
	if known.Version == 0 && int(id.Chain()) < len(f.Chains) {
		c = &f.Chains[id.Chain()]
	}
	m, member := c.Member(id)
	if m.Joining != 0 || !member && c.Version != 0 {
		d.Moving++
		return
	}
	if d.Replicas++; known.Version != 0 && m.State == topology.Serving && d.State.Bad == "" {
		d.Serving++
	}
}
