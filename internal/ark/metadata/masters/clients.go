package masters

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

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

// describe records what a command says about its client. The first certificate stays, as a reader's commands are checked against it.
func (s *session) describe(c *wire.Command, now int64) {
	if c.Peer != nil && s.Peer == (wire.Peer{}) {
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

func serveClients(m *Master, r *wire.Request) error {
	var q wire.ClientsRequest
	if err := r.Decode(&q); err != nil {
		return err
	}
	return serveRead(m, r, q.FileSystem, func(v *value) any {
		all, locks := sessionInfos(m.state, q.Session), make(map[namespace.Session][]namespace.Lock)
		for l := range namespace.LocksOf(v.names).All {
			locks[l.Session] = append(locks[l.Session], l)
		}
		for i := range all {
			files := v.openFiles(&all[i], locks[namespace.Session(all[i].ID)])
			if q.Session != 0 {
				all[i].Files = v.withPaths(files[:min(len(files), wire.MaxListedFiles)])
			}
		}
		return all
	})
}

// sessionInfos describes one session, or for 0 all, without their files.
func sessionInfos(s *State, only uint64) (all []wire.SessionInfo) {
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
	ids := make([]namespace.Inode, len(files))
	for i := range files {
		ids[i] = files[i].Inode
	}
	paths := v.dirNames().FilePaths(ids, pathScan)
	for i := range files {
		files[i].Path = paths[files[i].Inode]
	}
	return files
}
