package service

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"
	"sync"

	"gopherwood/internal/platform/concurrent"
	"gopherwood/replica"
)

// snapshotFormat is the first item of a snapshot (docs/format/service.md).
const snapshotFormat = 1

// replicated is what this package keeps beside the user's state.
type replicated struct {
	Deployment string // from the first command; it tells apart services that have the same name
	Version    uint64 // that is enabled
	Last       ID
	Sessions   sessions
	Leases     map[ID]*lease
	Feed       feed
	Addresses  map[uint16]string // for clients, by server
}

// machine implements replica.StateMachine. Data directories and backups record the name of this type.
type machine struct {
	*definition
	supported uint64 // the highest version

	applied, emitted concurrent.Event // after a batch of commands, and after an event

	mu sync.RWMutex
	replicated
	state   any           // a pointer to the user's
	leaseOf map[string]ID // by key
	broken  bool          // a command has panicked, and may have been applied in part
	members []replica.Member
	caller  string // of the command that is being applied
	timeMs  int64  // likewise
}

func newMachine(d *definition, version uint64) *machine {
	m := &machine{definition: d, supported: version}
	for _, op := range d.operations {
		m.supported = max(m.supported, op.since)
	}
	m.install(replicated{}, d.newState())
	return m
}

// install replaces the state. The lock is held.
func (m *machine) install(r replicated, state any) {
	m.replicated, m.state, m.leaseOf = r, state, make(map[string]ID)
	makeMaps(reflect.ValueOf(&m.replicated).Elem())
	makeMaps(reflect.ValueOf(state).Elem())
	for id, l := range m.Leases {
		for key := range l.Keys {
			m.leaseOf[key] = id
		}
	}
}

// read calls f between two batches of commands.
func (m *machine) read(f func() reply) (reply, error) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if m.broken {
		return reply{}, ErrUnavailable
	}
	return f(), nil
}

// BeginBatch implements replica.Batcher.
func (m *machine) BeginBatch() { m.mu.Lock() }

// EndBatch implements replica.Batcher.
func (m *machine) EndBatch() {
	if !m.broken { // or Apply has unlocked
		m.mu.Unlock()
	}
	m.applied.Signal()
}

// Apply implements replica.StateMachine. Its result is a reply, or an error if the command was not run.
func (m *machine) Apply(c replica.Command) any {
	var e entry
	if err := lenient.Unmarshal(c.Data, &e); err != nil {
		return invalid("%v", err)
	}
	m.broken = true
	defer func() {
		if m.broken { // a replica will not call EndBatch
			m.mu.Unlock()
		}
	}()
	if m.Deployment == "" {
		m.Deployment = fmt.Sprintf("%x-%x", c.TimeMs, c.Origin)
	}
	m.Last, m.caller, m.timeMs = ID{Term: c.Term, Number: m.Last.Number + 1}, e.Caller, c.TimeMs
	r, err := m.once(&e)
	m.broken = false
	if err != nil {
		return err
	}
	return r
}

func (m *machine) run(e *entry) reply {
	if e.Version > m.Version {
		return replyOf(nil, fmt.Errorf("%w: %q needs version %d", ErrNotEnabled, e.Name, e.Version))
	}
	op := m.operations[e.Name]
	if op == nil { // to go on without it would make this member's state differ
		panic(fmt.Sprintf("the command %q is from another release; upgrade this member", e.Name))
	}
	return op.run(m, e.Caller, e.Argument)
}

// View implements replica.StateMachine.
func (m *machine) View() (replica.View, error) {
	v := view{&bytes.Buffer{}}
	return v, m.encode(v)
}

type view struct{ *bytes.Buffer }

func (view) Close() {}

func (m *machine) encode(w io.Writer) error {
	e := encoder.NewEncoder(w)
	return errors.Join(e.Encode(snapshotFormat), e.Encode(&m.replicated), e.Encode(m.state))
}

// Restore implements replica.StateMachine.
func (m *machine) Restore(from io.Reader) error {
	var format int
	var r replicated
	var encoded item
	d, state := lenient.NewDecoder(from), m.newState()
	if err := d.Decode(&format); err != nil || format != snapshotFormat {
		return errors.Join(errors.New("the snapshot is from a later release, or not from package service"), err)
	}
	if err := errors.Join(d.Decode(&r), d.Decode(&encoded)); err != nil {
		return err
	}
	if r.Version > m.supported {
		return fmt.Errorf("the snapshot has version %d, and this release supports only %d", r.Version, m.supported)
	}
	if err := decodeState(encoded, state); err != nil {
		return err
	}
	m.BeginBatch()
	defer m.EndBatch()
	m.install(r, state)
	m.emitted.Signal()
	return nil
}

// MembersChanged implements replica.MembersObserver. With AsyncApply it is called within a batch.
func (m *machine) MembersChanged(members []replica.Member, _ bool) { m.members = slices.Clone(members) }

func (m *machine) deployment() string {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.Deployment
}

// whereabouts returns the last command, and the members' addresses for clients, separated by commas.
func (m *machine) whereabouts() (ID, string) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	var list []string
	for _, member := range m.members {
		if address := m.Addresses[member.ServerID]; address != "" {
			list = append(list, address)
		}
	}
	return m.Last, strings.Join(list, ",")
}

type announcement struct {
	Server  uint16
	Address string
}

func (m *machine) announce(_ string, a announcement) (struct{}, error) {
	m.Addresses[a.Server] = a.Address
	return struct{}{}, nil
}

func (m *machine) enable(_ string, version uint64) (uint64, error) {
	if version > m.supported {
		panic(fmt.Sprintf("version %d is being enabled, and this release supports only %d", version, m.supported))
	}
	m.Version = max(m.Version, version)
	return m.Version, nil
}

// The operations of every service.
var (
	opOpen     = newHandled("session.open", (*machine).openSession)
	opGrant    = newHandled("lease.grant", (*machine).grant)
	opRenew    = newHandled("lease.renew", (*machine).renew)
	opRevoke   = newHandled("lease.revoke", (*machine).revoke)
	opExpire   = newHandled("lease.expire", (*machine).expireLeases)
	opAnnounce = newHandled("member.announce", (*machine).announce)
	opEnable   = newHandled("version.enable", (*machine).enable)

	builtIn = func() map[string]*operation {
		opGrant.once, opExpire.private, opAnnounce.private, opEnable.private = true, true, true, true
		all := make(map[string]*operation)
		for _, op := range []*operation{opOpen, opGrant, opRenew, opRevoke, opExpire, opAnnounce, opEnable} {
			all[op.name] = op
		}
		return all
	}()
)
