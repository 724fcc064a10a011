package state

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/engine/replica"
)

// snapshot is a point-in-time snapshot of the state.
type snapshot struct {
	*View
	of *State
}

const (
	// format is the highest snapshot format. A snapshot has that of its feature level, which is one higher, but at least
	// minFormat.
	format    = int(topology.MaxLevel) + 1
	minFormat = int(topology.MinLevel) + 1
)

// snapshotHeader begins a snapshot; the sessions and the namespace follow.
type snapshotHeader struct {
	Cluster  topology.Cluster `cbor:"1,keyasint"`
	Last     uint64           `cbor:"2,keyasint,omitempty"`
	Files    uint64           `cbor:"3,keyasint,omitempty"`
	Until    int64            `cbor:"4,keyasint,omitempty"`
	Sessions int              `cbor:"5,keyasint,omitempty"`
	Format   int              `cbor:"6,keyasint"`

	Lineage      Lineage  `cbor:"7,keyasint,omitzero"`
	Ranges       int      `cbor:"8,keyasint,omitempty"`
	ExtraLeaseMs int64    `cbor:"9,keyasint,omitempty"`
	Evicted      []uint64 `cbor:"10,keyasint,omitempty"`
}

func (v *value) header() snapshotHeader {
	return snapshotHeader{
		v.cluster, v.lastSession, v.files, v.reservedUntil, len(v.sessions),
		max(int(v.cluster.Level)+1, minFormat), v.lineage, v.written().Len(), v.extraLeaseMs, v.evicted,
	}
}

// value returns a state without sessions and without a namespace.
func (h *snapshotHeader) value() value {
	return value{cluster: h.Cluster, lastSession: h.Last, files: h.Files, reservedUntil: h.Until, sessions: make(map[uint64]*session), lineage: h.Lineage, extraLeaseMs: h.ExtraLeaseMs, evicted: h.Evicted}
}

func (h *snapshotHeader) checkFormat() error {
	if h.Format > format {
		return fmt.Errorf("masters: the metadata has format %d, and this version reads up to %d: use the version that wrote it, or a later one", h.Format, format)
	}
	return nil
}

// View implements replica.StateMachine.
func (s *State) View() (replica.View, error) {
	if err := s.Err(); err != nil {
		return nil, err
	}
	v := s.Read()
	s.mu.RLock()
	defer s.mu.RUnlock()
	v.lineage.Marks, v.sessions = maps.Clone(s.lineage.Marks), make(map[uint64]*session, len(s.sessions))
	for id, one := range s.sessions {
		v.sessions[id] = &session{
			ID: one.ID, Seen: one.Seen, Last: maps.Clone(one.Last), Lease: one.Lease, Ended: one.Ended,
			Peer: one.Peer, Client: one.Client, ReportedAt: one.ReportedAt, ReadRate: one.ReadRate, WriteRate: one.WriteRate, Evicted: one.Evicted,
		}
	}
	return snapshot{v, s}, nil
}

// WriteTo implements replica.View.
func (v snapshot) WriteTo(w io.Writer) (int64, error) {
	out, h := &codec.Writer{W: v.of.cfg.Clients.Writer(w, &v.of.yielded)}, v.header()
	err := out.Write(h)
	for _, id := range slices.Sorted(maps.Keys(v.sessions)) {
		if err == nil {
			err = out.Write(v.sessions[id])
		}
	}
	if err == nil {
		err = v.names.Dump(out)
	}
	return out.N, err
}

// Yielded returns for how long all snapshots so far have yielded to clients.
func (s *State) Yielded() time.Duration { return time.Duration(s.yielded.Load()) }

// Close implements replica.View.
func (v snapshot) Close() { v.Release() }

func readHeader(in codec.Reader) (h snapshotHeader, err error) {
	if err := in.Read(&h); err != nil {
		return snapshotHeader{}, fmt.Errorf("masters: invalid snapshot header: %w", err)
	}
	return h, h.checkFormat()
}

// FileSystemOf returns the ID of the file system in a snapshot, of which it reads the beginning.
func FileSystemOf(r io.Reader) (uint64, error) {
	h, err := readHeader(codec.NewReader(r))
	return h.Cluster.ID, err
}

// Restore implements replica.StateMachine. Readers see the old state until it returns.
func (s *State) Restore(r io.Reader) error {
	in := codec.NewReader(r)
	h, err := readHeader(in)
	if err != nil {
		return err
	}
	v := h.value()
	for range h.Sessions {
		one := &session{}
		if err := in.Read(one); err != nil {
			return fmt.Errorf("masters: a session in a snapshot can't be read: %w", err)
		}
		v.sessions[one.ID] = one
	}
	st := &s.storage
	st.turn.Lock()
	defer st.turn.Unlock()
	if h.Format >= dumpFormat {
		v.names, err = namespace.LoadDump(st.db, in)
	} else {
		v.names, err = convert(st.db, in, h.Ranges, st.cfg.Logger)
	}
	if err != nil {
		st.db.Fail(err) // it holds a part of a namespace
		return fmt.Errorf("masters: %w", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.names.Release()
	s.value, s.layouts = v, layouts{}
	clear(s.lastActive)
	s.changed.Signal()
	s.recalled.Signal()
	s.leaseRecalled.Signal()
	return nil
}
