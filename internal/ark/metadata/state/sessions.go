package state

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/lists"
)

// session is a client session.
type session struct {
	ID   uint64                 `cbor:"1,keyasint"`
	Seen int64                  `cbor:"2,keyasint"` // time of its last command, in milliseconds
	Last map[uint32]lastCommand `cbor:"3,keyasint,omitempty"`

	Lease int64 `cbor:"4,keyasint,omitempty"` // cluster time until which storage accepts its writes
	Ended bool  `cbor:"5,keyasint,omitempty"` // some of its files are still to be closed

	Peer       wire.Peer        `cbor:"6,keyasint,omitzero"`
	Client     *wire.ClientInfo `cbor:"7,keyasint,omitempty"` // as last reported; it is not modified
	ReportedAt int64            `cbor:"8,keyasint,omitempty"`
	ReadRate   int64            `cbor:"9,keyasint,omitempty"`
	WriteRate  int64            `cbor:"10,keyasint,omitempty"`
	Evicted    bool             `cbor:"11,keyasint,omitempty"`

	saved bool // the database has it as it is; guarded by storage.turn
}

// lastCommand is a channel's latest command, kept to deduplicate retries.
type lastCommand struct {
	Seq    uint64      `cbor:"1,keyasint"`
	Result wire.Result `cbor:"2,keyasint"`
}

// label names a session's client for people.
func (s *session) label() string {
	label := s.Peer.Address
	if s.Client != nil && s.Client.Host != "" {
		label = s.Client.Host + " (" + label + ")"
	}
	if s.Peer.Certificate != "" {
		label = s.Peer.Certificate + " at " + label
	}
	return label
}

// describe records what a command says about its client. The first role stays, as admits depends on it.
func (s *session) describe(c *wire.Command, now int64) {
	if c.Peer != nil && (s.Peer == wire.Peer{} || c.Level >= topology.LevelLeases && c.Peer.Role == s.Peer.Role) {
		s.Peer = *c.Peer
	}
	if c.Client == nil {
		return
	}
	if last, ms := s.Client, now-s.ReportedAt; last != nil && ms > 0 {
		s.ReadRate, s.WriteRate = max(0, c.Client.Read-last.Read)*1000/ms, max(0, c.Client.Written-last.Written)*1000/ms
	}
	s.Client, s.ReportedAt = c.Client, now
}

// admits reports whether a command may use the session. A reader must not act in a writer's, for example to end it.
func (s *session) admits(c *wire.Command) bool {
	return c.Peer == nil || c.Peer.Role != wire.RoleReader || s.Peer.Role == wire.RoleReader
}

// Clients is like Sessions, but counts the open files of each session, and lists those of a single one.
func (s *State) Clients(v *View, only uint64) []wire.SessionInfo {
	all, locks := s.Sessions(only), make(map[namespace.Session][]namespace.Lock)
	for l := range namespace.LocksOf(v.names).All {
		locks[l.Session] = append(locks[l.Session], l)
	}
	for i := range all {
		files := v.openFiles(&all[i], locks[namespace.Session(all[i].ID)])
		if only != 0 {
			all[i].Files = v.withPaths(files[:min(len(files), wire.MaxListedFiles)])
		}
	}
	return all
}

// Sessions describes one session, or for 0 all, without their files.
func (s *State) Sessions(only uint64) (all []wire.SessionInfo) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for _, id := range slices.Sorted(maps.Keys(s.sessions)) {
		if one := s.sessions[id]; only == 0 || only == id {
			idle := time.Since(cmp.Or(s.lastActive[id], s.uptime.since))
			all = append(all, wire.SessionInfo{
				ID: id, Peer: one.Peer, Client: one.Client, IdleMs: idle.Milliseconds(), Evicted: one.Evicted, ReadRate: one.ReadRate, WriteRate: one.WriteRate,
			})
		}
	}
	return all
}

// openFiles counts the files of a session, and returns them: the locked ones first, and then those that it writes.
func (v *value) openFiles(s *wire.SessionInfo, locks []namespace.Lock) (files []wire.OpenFile) {
	at := make(map[namespace.Inode]int)
	file := func(id namespace.Inode) *wire.OpenFile {
		if _, listed := at[id]; !listed {
			at[id], files = len(files), append(files, wire.OpenFile{Inode: id})
		}
		return &files[at[id]]
	}
	for _, l := range locks {
		if f := file(l.ID); len(f.Locks) < listedLocks {
			f.Locks = append(f.Locks, l)
		}
	}
	for id := range v.pins().WrittenBy(namespace.Session(s.ID)) {
		file(id).Writing = true
		s.Writing++
	}
	for id := range v.pins().Of(namespace.Session(s.ID)) {
		if !file(id).Writing {
			s.Reading++
		}
	}
	s.Locks = len(locks)
	return files
}

func (v *value) withPaths(files []wire.OpenFile) []wire.OpenFile {
	ids := lists.Map(files, func(f wire.OpenFile) namespace.Inode { return f.Inode })
	paths := v.dirNames().FilePaths(ids, pathScan)
	for i := range files {
		files[i].Path = paths[files[i].Inode]
	}
	return files
}

// CertificateName returns the name of a connected client's certificate; empty if none has the key.
func (s *State) CertificateName(key string) string {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for _, one := range s.sessions {
		if one.Peer.Key == key {
			return one.Peer.Certificate
		}
	}
	return ""
}

// ActiveClientHosts returns the addresses of the clients that have recently reported traffic.
func (s *State) ActiveClientHosts() (hosts []string) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for id, one := range s.sessions {
		if one.ReadRate+one.WriteRate > 0 && time.Since(s.lastActive[id]) < activeClient {
			hosts = append(hosts, one.Peer.Address)
		}
	}
	return hosts
}

// PinsPromptly reports whether all clients have wire.ClientInfo.Prompt.
func (s *State) PinsPromptly() bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for _, one := range s.sessions {
		if one.Client == nil || !one.Client.Prompt {
			return false
		}
	}
	return s.cluster.Level >= topology.LevelLeases
}

// Expiring is a session that the leader has to close.
type Expiring struct {
	ID             uint64
	Lease          int64
	Ended, Evicted bool
}

// ExpiringSessions returns the sessions that have ended, were evicted with a lease up to maxLease, or have been idle
// for idleLimit after since. It does not use their Seen, which a wrong clock may have stamped.
func (s *State) ExpiringSessions(maxLease int64, idleLimit time.Duration, since time.Time) (all []Expiring) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	mayBeIdle := time.Since(since) > idleLimit && s.uptime.exceeds(idleLimit)
	for id, one := range s.sessions {
		if one.Ended || one.Evicted && one.Lease <= maxLease || mayBeIdle && time.Since(s.lastActive[id]) > idleLimit {
			all = append(all, Expiring{id, one.Lease, one.Ended, one.Evicted})
		}
	}
	return all
}

// uptime measures how long commands have been applied without a pause. The leader proposes one every few seconds, so a
// pause means that the cluster was frozen or stalled, and that no session could be renewed.
type uptime struct{ since, last time.Time }

func (u *uptime) tick() {
	now := time.Now()
	if now.Sub(u.last) > outagePause {
		u.since = now
	}
	u.last = now
}

func (u *uptime) exceeds(d time.Duration) bool {
	return time.Since(u.last) <= outagePause && time.Since(u.since) > d
}
