package masters

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"gopherwood/internal/ark/codec"
	"gopherwood/internal/ark/fleet"
	"gopherwood/internal/ark/names"
	"gopherwood/internal/ark/wire"
	"gopherwood/internal/member"
	"gopherwood/replica"
)

// State is what the masters agree on. It is a replica.StateMachine.
type State struct {
	chunkBytes uint32 // of new files

	mu sync.RWMutex // what follows
	value
	changed chan struct{} // closed when the fleet changes

	leader atomic.Uint32 // server that leads; 0: none is known
}

// value is the state itself.
type value struct {
	fleet    fleet.Fleet
	names    *names.Tree
	sessions map[uint64]*session
	last     uint64 // session
	files    uint64 // made; the next one's first chunk is on the next chain
	until    int64  // no later time has been told, in microseconds
}

// session is a client.
type session struct {
	ID   uint64          `cbor:"1,keyasint"`
	Seen int64           `cbor:"2,keyasint"` // its last command, in milliseconds
	Last map[uint32]last `cbor:"3,keyasint,omitempty"`
}

// last is a channel's last command.
type last struct {
	Seq  uint64    `cbor:"1,keyasint"`
	Done wire.Done `cbor:"2,keyasint"`
}

// NewState returns an empty one.
func NewState() *State {
	return &State{chunkBytes: ChunkBytes, value: value{names: names.New(0), sessions: make(map[uint64]*session)}, changed: make(chan struct{})}
}

// BeginBatch implements replica.Batcher.
func (s *State) BeginBatch() { s.mu.Lock() }

// EndBatch implements replica.Batcher.
func (s *State) EndBatch() { s.mu.Unlock() }

// LeaderChanged implements replica.LeaderObserver.
func (s *State) LeaderChanged(l replica.Leadership) {
	s.leader.Store(uint32(member.ID(l.Leader).Server()))
}

// Apply implements replica.StateMachine. The result is a *wire.Done.
func (s *State) Apply(c replica.Command) any {
	var cmd wire.Command
	if err := codec.Decode(c.Data, &cmd); err != nil {
		panic(fmt.Sprintf("masters: a command can't be read: %v", err))
	}
	if cmd.Term != 0 && cmd.Term != c.Term {
		return &wire.Done{Text: "another master leads now"}
	}
	rev := s.fleet.Rev
	d := s.once(c.TimeMs, &cmd)
	if s.fleet.Rev != rev {
		close(s.changed)
		s.changed = make(chan struct{})
	}
	return d
}

// once carries out a command, unless its channel has had it.
func (s *State) once(now int64, c *wire.Command) *wire.Done {
	if c.Session == 0 {
		return s.do(now, c)
	}
	v := s.sessions[c.Session]
	if v == nil {
		return &wire.Done{Gone: true}
	}
	v.Seen = now
	l := v.Last[c.Channel]
	switch {
	case c.Seq == l.Seq && c.Seq > 0:
		return &l.Done
	case c.Seq < l.Seq:
		return &wire.Done{Text: "a late copy of an earlier command"}
	}
	d := s.do(now, c)
	if v.Last == nil {
		v.Last = make(map[uint32]last)
	}
	if c.Do != wire.End {
		v.Last[c.Channel] = last{c.Seq, *d}
	}
	return d
}

// do carries a command out.
func (s *State) do(now int64, c *wire.Command) *wire.Done {
	switch c.Do {
	case wire.Begin:
		s.last++
		s.sessions[s.last] = &session{ID: s.last, Seen: now}
		return &wire.Done{Session: s.last, Time: now * microseconds}
	case wire.Alive:
		return &wire.Done{Time: now * microseconds}
	case wire.End:
		more := s.names.End(names.Session(c.ID), closeFiles)
		if !more {
			delete(s.sessions, c.ID)
		}
		return &wire.Done{More: more}
	case wire.Join:
		disks, err := s.fleet.Join(*c.Server)
		return &wire.Done{Text: text(err), Disks: disks, Fleet: s.fleet.ID}
	case wire.Found:
		if s.fleet.ID == 0 {
			s.fleet.ID = c.ID
			s.fleet.Rev++
		}
		return &wire.Done{}
	case wire.Table:
		return &wire.Done{Text: text(s.tables(c.Chains))}
	case wire.Turn:
		s.fleet.Change(*c.Chain)
		return &wire.Done{}
	case wire.Upgrade:
		s.fleet.Level = max(s.fleet.Level, c.Level)
		s.fleet.Rev++
		return &wire.Done{}
	case wire.Clock:
		s.until = max(s.until, c.Until)
		return &wire.Done{}
	}
	if d := s.file(now, c); d != nil {
		return d
	}
	panic("masters: a command of a later version") // the service takes none from clients
}

// tables makes a table of the chains of each place among servers' disks: those with the same one come together.
func (s *State) tables(chains [][]fleet.Slot) error {
	for len(chains) > 0 {
		n := 1
		for n < len(chains) && chains[n][0].Disk() == chains[0][0].Disk() {
			n++
		}
		if err := s.fleet.Found(chains[:n]); err != nil {
			return err
		}
		chains = chains[n:]
	}
	return nil
}

func text(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

// view is a picture of the state.
type view struct{ value }

// format is that of snapshots: what a reader doesn't know it would skip.
const format = 1

// head begins a snapshot; sessions and names follow.
type head struct {
	Fleet    fleet.Fleet `cbor:"1,keyasint"`
	Last     uint64      `cbor:"2,keyasint,omitempty"`
	Files    uint64      `cbor:"3,keyasint,omitempty"`
	Until    int64       `cbor:"4,keyasint,omitempty"`
	Sessions int         `cbor:"5,keyasint,omitempty"`
	Format   int         `cbor:"6,keyasint"`
}

// View implements replica.StateMachine.
func (s *State) View() (replica.View, error) {
	v := view{s.value}
	v.names = s.names.View()
	v.sessions = make(map[uint64]*session, len(s.sessions))
	for id, one := range s.sessions {
		v.sessions[id] = &session{one.ID, one.Seen, maps.Clone(one.Last)}
	}
	return v, nil
}

// WriteTo implements replica.View.
func (v view) WriteTo(w io.Writer) (int64, error) {
	out := codec.Writer{W: w}
	err := out.Write(head{v.fleet, v.last, v.files, v.until, len(v.sessions), format})
	for _, id := range slices.Sorted(maps.Keys(v.sessions)) {
		if err == nil {
			err = out.Write(v.sessions[id])
		}
	}
	v.names.Parts(func(p names.Part) bool {
		if err == nil {
			err = out.Write(p)
		}
		return err == nil
	})
	return out.N, err
}

// Close implements replica.View.
func (view) Close() {}

// Restore implements replica.StateMachine.
func (s *State) Restore(r io.Reader) error {
	in := codec.NewReader(r)
	var h head
	if err := in.Read(&h); err != nil {
		return fmt.Errorf("masters: a snapshot begins wrongly: %w", err)
	}
	if h.Format > format {
		return fmt.Errorf("masters: a snapshot has format %d, and this version reads up to %d: use the version that wrote it, or a later one", h.Format, format)
	}
	v := value{fleet: h.Fleet, last: h.Last, files: h.Files, until: h.Until, sessions: make(map[uint64]*session)}
	for range h.Sessions {
		one := &session{}
		if err := in.Read(one); err != nil {
			return fmt.Errorf("masters: a session in a snapshot can't be read: %w", err)
		}
		v.sessions[one.ID] = one
	}
	var failed error
	v.names = names.FromParts(func(yield func(names.Part) bool) {
		for more := true; more; {
			var p names.Part
			if err := in.Read(&p); err != nil {
				if !errors.Is(err, io.EOF) {
					failed = fmt.Errorf("masters: a name in a snapshot can't be read: %w", err)
				}
				return
			}
			more = yield(p)
		}
	})
	if failed != nil {
		return failed
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.value = v
	close(s.changed)
	s.changed = make(chan struct{})
	return nil
}

// now is the fleet, and what is closed when it changes.
func (s *State) now() (fleet.Fleet, <-chan struct{}) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.fleet, s.changed
}
