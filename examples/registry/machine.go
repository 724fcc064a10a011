package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"sync"
	"time"

	"gopherwood/replica"
)

// version is the highest one that this release supports. Version 1 added the operation "revoke".
const version = 1

// command is what is replicated.
type command struct {
	Version  uint64 `json:",omitempty"` // that it needs, or with "upgrade" enables
	Op       string
	Key      string        `json:",omitempty"`
	Value    string        `json:",omitempty"`
	Lease    string        `json:",omitempty"`
	TTL      time.Duration `json:",omitempty"`
	Term     uint64        `json:",omitempty"` // this and the next: what the leader knew when it decided on "expire"
	Renewals uint64        `json:",omitempty"`
}

// revision names a change. Compared by term and then by count, revisions only rise, even across a restore.
type revision struct{ Term, Count uint64 }

func (r revision) String() string { return fmt.Sprintf("%d-%d", r.Term, r.Count) }

type lease struct {
	TTL      time.Duration
	Renewals uint64
}

// entry is a key's value. The key ends with its lease, like an ephemeral node.
type entry struct {
	Value   string
	Lease   string
	Created revision // the holder's fencing token
}

type state struct {
	Version uint64 // that is enabled
	Last    revision
	Leases  map[string]lease
	Keys    map[string]entry
}

// machine implements replica.StateMachine.
type machine struct {
	mu      sync.RWMutex
	state   state
	changed chan struct{} // is closed and replaced when keys have changed
}

func newMachine() *machine {
	return &machine{state: state{Leases: map[string]lease{}, Keys: map[string]entry{}}, changed: make(chan struct{})}
}

// The results of invalid commands.
var (
	errInvalid = errors.New("the request is invalid")
	errVersion = errors.New("the operation is not enabled yet")
	errNoLease = errors.New("the lease has ended")
	errTaken   = errors.New("the key exists")
)

// Apply implements replica.StateMachine. The result is a revision or an error.
func (m *machine) Apply(c replica.Command) any {
	var cmd command
	if json.Unmarshal(c.Data, &cmd) != nil {
		return errInvalid
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	s := &m.state
	switch {
	case cmd.Op == "upgrade" && cmd.Version > version:
		panic(fmt.Sprintf("version %d is being enabled, and this release supports only %d", cmd.Version, version))
	case cmd.Op == "upgrade":
		s.Version = max(s.Version, cmd.Version)
		return s.Last
	case cmd.Version > s.Version:
		return errVersion // as on members that do not know the operation
	}
	return m.applyLocked(c.Term, &cmd)
}

func (m *machine) applyLocked(term uint64, cmd *command) any {
	s := &m.state
	l, live := s.Leases[cmd.Lease]
	switch {
	case cmd.Op == "grant" && cmd.TTL > 0:
		s.Last = revision{term, s.Last.Count + 1}
		s.Leases[s.Last.String()] = lease{TTL: cmd.TTL}
	case cmd.Op == "grant":
		return errInvalid
	case !live:
		return errNoLease
	case cmd.Op == "renew":
		s.Leases[cmd.Lease] = lease{l.TTL, l.Renewals + 1}
	case cmd.Op == "create":
		return m.createLocked(term, cmd)
	case cmd.Op == "expire":
		if cmd.Term == term && cmd.Renewals == l.Renewals { // the leader still leads, and no renewal has overtaken it
			m.endLeaseLocked(cmd.Lease)
		}
	case cmd.Op == "revoke" && cmd.Version >= 1:
		m.endLeaseLocked(cmd.Lease)
	default:
		return errInvalid
	}
	return s.Last
}

// createLocked may be repeated by the same holder.
func (m *machine) createLocked(term uint64, cmd *command) any {
	s := &m.state
	if e, exists := s.Keys[cmd.Key]; exists && e.Lease == cmd.Lease {
		return e.Created
	} else if exists {
		return errTaken
	}
	s.Last = revision{term, s.Last.Count + 1}
	s.Keys[cmd.Key] = entry{cmd.Value, cmd.Lease, s.Last}
	m.wakeLocked()
	return s.Last
}

func (m *machine) endLeaseLocked(id string) {
	delete(m.state.Leases, id)
	maps.DeleteFunc(m.state.Keys, func(_ string, e entry) bool { return e.Lease == id })
	m.wakeLocked()
}

func (m *machine) wakeLocked() {
	close(m.changed)
	m.changed = make(chan struct{})
}

// await returns a key once its revision differs from the one that the caller has seen. That of a missing key is zero.
func (m *machine) await(ctx context.Context, key, seen string) (entry, error) {
	for {
		m.mu.RLock()
		e, changed := m.state.Keys[key], m.changed
		m.mu.RUnlock()
		if e.Created.String() != seen {
			return e, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return e, ctx.Err()
		}
	}
}

func (m *machine) leases() map[string]lease {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return maps.Clone(m.state.Leases)
}

// View implements replica.StateMachine. A large state would copy on write instead.
func (m *machine) View() (replica.View, error) {
	b, err := json.Marshal(m.state)
	return view{bytes.NewReader(b)}, err
}

type view struct{ io.WriterTo }

func (view) Close() {}

// Restore implements replica.StateMachine.
func (m *machine) Restore(r io.Reader) error {
	var s state
	if err := json.NewDecoder(r).Decode(&s); err != nil {
		return err
	}
	if s.Version > version {
		return fmt.Errorf("the snapshot has version %d, and this release supports only %d", s.Version, version)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.state = s
	m.wakeLocked() // a member that catches up from a snapshot does not see the commands in it
	return nil
}
