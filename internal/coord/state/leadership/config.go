package leadership

import (
	"maps"
	"slices"
	"strings"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/member"
	"gopherwood/zk"
)

// ConfigPath is the node that says who is in the ensemble. Clients such as Curator replace their connection string by
// it.
const ConfigPath = "/zookeeper/config"

// everything is an identity that may read any node.
var everything = []zk.ID{{Scheme: tree.SchemeSuper}}

// expecting ends the data of /zookeeper/config while some of its lines are of servers that are expected. Clients read
// lines and don't see it. Without it a line that raft has no member for is of one that has left, or of an ensemble that
// a backup was taken from.
const expecting = "\n"

// Member is what raft says of a member of the ensemble, or of a guest.
type Member struct {
	Server     uint64 // its number, as people have it
	PeerAddr   string // "host:port"; "": as it was configured
	ClientAddr string // "": nobody has said it
	Observer   bool
	Guest      bool // it follows, and is no part of the ensemble
}

// MembersChanged says who is in the ensemble, who follows it as a guest, and whether one set of voters is taking over
// from another.
func (l *Leader) MembersChanged(members []Member, joint bool) {
	was := l.members
	l.members, l.guests, l.joint = nil, make(map[uint64]bool), joint
	for _, m := range members {
		if m.Guest {
			l.guests[m.Server] = true
		} else {
			l.members = append(l.members, m)
		}
	}
	version := int64(-1)
	for _, m := range was {
		if now := l.member(m.Server); now != nil && now.Observer == m.Observer {
			continue
		}
		if version < 0 {
			version = l.config().version
			if l.proposed {
				version++ // what is being written does not know it yet
			}
		}
		l.outdated[m.Server] = version
	}
	if !joint {
		l.admitMs = 0
	}
	l.configMs = l.nowMs // now
}

// member is what raft says of a server; nil: it is not in the ensemble.
func (l *Leader) member(id uint64) *Member {
	i := slices.IndexFunc(l.members, func(m Member) bool { return m.Server == id })
	if i < 0 {
		return nil
	}
	return &l.members[i]
}

// config is what /zookeeper/config says.
type config struct {
	text    string // the lines alone, as they are there
	lines   member.Lines
	version int64
	expects bool // a line that raft has no member for is of a server that is expected
	recent  bool // it was written since this server started
}

func (l *Leader) config() config {
	data, stat, _ := l.state.Get(ConfigPath, everything)
	c := config{expects: strings.HasSuffix(string(data), expecting), recent: stat.Mtime >= l.opts.StartedMs}
	c.text, _, _ = strings.Cut(string(data), member.VersionKey)
	c.lines, c.version = member.ParseConfig(string(data))
	return c
}

// publishConfig keeps /zookeeper/config up to date.
func (l *Leader) publishConfig() {
	if len(l.opts.Configured) == 0 || l.proposed {
		return
	}
	old := l.config()
	lines, missing := l.present(&old)
	if missing > 0 && l.nowMs-l.sinceMs < configWaitMs && l.job == nil {
		return
	}
	expects := len(l.members) > 0 && slices.ContainsFunc(lines.IDs(), func(id uint64) bool { return !l.counts(lines[id]) })
	if old.text == lines.String() && old.version > 0 && old.expects == expects {
		l.settleReconfig()
		l.admit(lines)
		return
	}
	data := lines.Config(old.version + 1)
	if expects {
		data += expecting
	}
	l.proposed = true
	op := tree.Op{Code: zk.OpSetData, Path: ConfigPath, Data: []byte(data), Version: -1}
	if err := l.host.Propose(&tree.Command{Kind: tree.KindConfig, Ops: []tree.Op{op}}, l.configDone); err != nil {
		l.proposed = false
	}
}

// configDone is called when a KindConfig was applied or given up.
func (l *Leader) configDone() {
	l.proposed = false
	l.configMs = l.nowMs // look at once whether it is as it should be now
}

// counts says whether a server is in the ensemble as its line has it. An observer that is listed as a participant has
// joined as its own configuration says, and is still to get its vote.
func (l *Leader) counts(line member.Line) bool {
	m := l.member(line.ID)
	return m != nil && (line.Observer || !m.Observer)
}

// expected are the lines of servers that are named and do not count yet: they have not started, or not caught up.
func (l *Leader) expected(old *config) member.Lines {
	from := make(member.Lines)
	switch {
	case l.job != nil && l.job.made:
		for id, line := range l.asked {
			if _, under := l.job.counted[id]; !under {
				from[id] = line
			}
		}
		return from
	case old.expects:
		for id, line := range old.lines {
			if at, ok := l.outdated[id]; (!ok || old.version > at) && !l.counts(line) {
				from[id] = line
			}
		}
	case old.version == 0: // the first time of all; the voters are there, for they have formed the ensemble
		for id, line := range l.opts.Configured {
			if line.Observer && l.member(id) == nil {
				from[id] = line
			}
		}
	}
	return from
}

// present are the lines as they should be: one for each voter and observer, with the addresses that are known best, and
// one for each server that is expected. old is what /zookeeper/config says now. missing counts the members whose
// clients' address nobody has said yet.
func (l *Leader) present(old *config) (lines member.Lines, missing int) {
	lines = make(member.Lines)
	if len(l.members) == 0 { // not told yet
		maps.Copy(lines, l.opts.Configured)
	}
	for _, m := range l.members {
		lines[m.Server] = member.Line{ID: m.Server, Observer: m.Observer}
	}
	expected := l.expected(old)
	for id, line := range expected {
		lines[id] = member.Line{ID: id, Observer: line.Observer}
	}
	for id, line := range lines {
		m := l.member(id)
		given, wildcard := l.wildcardLine(id, old)
		if wildcard {
			line.Host, line.PeerPort, line.ElectPort = given.Host, given.PeerPort, given.ElectPort
		}
		for _, from := range []member.Line{l.asked[id], old.lines[id], l.opts.Configured[id]} {
			if line.Host == "" && !from.Unspecified() {
				line.Host, line.PeerPort, line.ElectPort = from.Host, from.PeerPort, from.ElectPort
			}
			if line.ClientPort == 0 {
				line.ClientHost, line.ClientPort = from.ClientHost, from.ClientPort
			}
		}
		if m != nil && !wildcard && !member.Nowhere(m.PeerAddr) && m.PeerAddr != line.PeerAddr() {
			line.SetPeerAddr(m.PeerAddr)
			line.ElectPort = 0
			if configured := l.opts.Configured[id]; configured.PeerAddr() == m.PeerAddr {
				line.ElectPort = configured.ElectPort
			}
		}
		// Raft does not record election ports. A leader whose list lacked this address has published the default one.
		// That is corrected only in the course of a change: a restart or an upgrade alone must not raise the version.
		isDefault := line.ElectionPort() == member.Line{PeerPort: line.PeerPort}.ElectionPort()
		if listed := l.opts.Configured[id]; old.recent && isDefault && l.asked[id].ElectPort == 0 && listed.PeerAddr() == line.PeerAddr() {
			line.ElectPort = listed.ElectPort
		}
		// What a reconfig said of a client's address holds for good; before one, members say it themselves.
		switch {
		case l.asked[id].ClientPort != 0:
		case m != nil && m.ClientAddr != "":
			line.SetClientAddr(m.ClientAddr)
		case l.addrs[id] != "":
			line.SetClientAddr(l.addrs[id])
		}
		if own := l.opts.Configured[id]; line.Host == "" && own.Unspecified() { // this server's, which listens everywhere
			line.SetPeerAddr(l.host.Reached())
			line.ElectPort = own.ElectPort
		}
		if _, later := expected[id]; (line.ClientPort == 0 && !l.opts.NoClientAddrs || line.Host == "") && !later {
			missing++
		}
		lines[id] = line
	}
	return lines, missing
}

// wildcardLine returns the line with a wildcard host (0.0.0.0) by which a reconfig added a server. It is published as
// given, as in ZooKeeper, until the server gets another port. A wildcard never replaces a member's reachable address.
func (l *Leader) wildcardLine(id uint64, old *config) (line member.Line, ok bool) {
	published, listed := old.lines[id]
	if line, ok = l.asked[id]; !ok {
		line = published
	}
	m := l.member(id)
	if m == nil || !line.Unspecified() {
		return line, line.Unspecified()
	}
	var actual member.Line
	actual.SetPeerAddr(m.PeerAddr)
	moved := actual.PeerPort != 0 && actual.PeerPort != line.PeerPort
	return line, !moved && (!listed || published.Unspecified())
}
