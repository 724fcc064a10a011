package daemon

import (
	"context"
	"os"
	"slices"
	"time"

	"gopherwood/internal/coord/zoocfg"
	"gopherwood/internal/engine/membership"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/member"
)

// rereadEvery is how often the configuration files are read again while they differ from the ensemble's members, or a
// member is away.
const rereadEvery = time.Second

// listFollower connects the server list in the configuration files with the running ensemble: it rewrites dynamic files
// as the members change, and tells the replica when the files have been brought up to date.
type listFollower struct {
	cfg   *Config
	files *zoocfg.Follower // nil: there are none to be changed

	news latest[string] // is told what /zookeeper/config says

	// Owned by the goroutine.
	known  []member.Line // the lines at the start, or as last written
	failed bool          // the last write
}

func newListFollower(c *Config) *listFollower {
	f := &listFollower{cfg: c, news: newLatest[string]()}
	if c.File != nil {
		f.files, f.known = c.File.Loaded.Follower(c.File.Name, c.Server.ID), c.File.Loaded.Servers
	}
	return f
}

// run works until ctx ends.
func (f *listFollower) run(ctx context.Context, rep *replica.Replica) {
	if f.cfg.File == nil {
		return
	}
	unwritten := ""
	for config, isNew := range f.news.watch(ctx, rereadEvery) {
		if isNew && f.files != nil {
			unwritten = config
		}
		status := rep.Status()
		list := status.OwnList()
		if unwritten != "" && !f.wouldLoseEdit(unwritten, &status) {
			f.write(unwritten)
			unwritten = ""
		}
		if len(list.Differences) > 0 || lacksContact(&status) {
			f.note(rep)
		}
	}
}

// lacksContact reports whether some member is not connected. It may have moved to an address that only the files have.
func lacksContact(s *replica.Status) bool {
	return slices.ContainsFunc(s.Members, func(m replica.MemberStatus) bool {
		return m.RaftID != s.RaftID && !m.Connected
	})
}

// wouldLoseEdit reports whether the files hold a list that is still to be applied, and must not be overwritten.
func (f *listFollower) wouldLoseEdit(config string, status *replica.Status) bool {
	list := status.OwnList()
	pending := slices.ContainsFunc(status.Lists, func(l replica.ListStatus) bool { return l.State == membership.Edited })
	lines, _ := member.ParseConfig(config)
	if _, listed := lines[f.cfg.Server.ID]; !listed && list.State != membership.Applied {
		return true // this server is about to be added, and could not start from a list without it
	}
	if (pending && list.State != membership.Applied) || isUnsettled(lines, f.known, status) {
		return true
	}
	file := f.reread()
	return !f.cfg.Server.Reconfig && file != nil && !slices.Equal(file.Servers, f.known) // it waits for the next start
}

// isUnsettled reports whether lines may have an address that a member has left. In a copy of an ensemble that is the
// original's, which must not get into the files: they say whom this server may trust.
func isUnsettled(lines member.Lines, inFile []member.Line, s *replica.Status) bool {
	unknown := len(s.Members) == 0 // as while the replica starts or stops
	if unknown || slices.ContainsFunc(s.Lists, func(l replica.ListStatus) bool { return l.Moving }) {
		return true
	}
	return slices.ContainsFunc(s.Members, func(m replica.MemberStatus) bool {
		line, listed := lines[member.Number(m.ServerID)]
		isKnown := func(l member.Line) bool { return l.PeerAddr() == line.PeerAddr() }
		if !listed || line.Unspecified() || m.RaftID == s.RaftID || slices.ContainsFunc(inFile, isKnown) {
			return false
		}
		return !m.Connected || m.PeerAddr != line.PeerAddr()
	})
}

func (f *listFollower) write(config string) {
	err := f.files.Follow(config)
	if err != nil && !f.failed {
		f.cfg.Log.Warn("cannot write the new membership to the configuration files, so their server list is stale; "+
			"make them and their directory writable for this user", "file", f.cfg.File.Name, "error", err)
	}
	f.failed = err != nil
	if file := f.reread(); file != nil {
		f.known = file.Servers
	}
}

// note tells the replica what the files list now.
func (f *listFollower) note(rep *replica.Replica) {
	if file := f.reread(); file != nil {
		rep.NotePeers(peersOf(MembersInFile(file, f.cfg.Server.ID)))
	}
}

// reread returns nil for files that can't be read, as while they are being edited, and for a pipe.
func (f *listFollower) reread() *zoocfg.Config {
	if st, err := os.Stat(f.cfg.File.Name); err != nil || !st.Mode().IsRegular() {
		return nil
	}
	file, err := f.cfg.File.Reload()
	if err != nil {
		return nil
	}
	return file
}

// MembersInFile are the servers that a configuration lists, for the server self.
func MembersInFile(file *zoocfg.Config, self uint64) (members []member.Line) {
	for _, l := range file.Servers {
		l.SetClientAddr(l.ClientAddr()) // the server's host stands in for a wildcard
		l.Observer = l.Observer || file.Observer && l.ID == self
		members = append(members, l)
	}
	return members
}

// peersOf returns replica.Config's Peers and Observers.
func peersOf(members []member.Line) (peers map[uint16]string, observers []uint16) {
	peers = make(map[uint16]string)
	for _, m := range members {
		if peers[member.Inside(m.ID)] = m.PeerAddr(); m.Observer {
			observers = append(observers, member.Inside(m.ID))
		}
	}
	return peers, observers
}
