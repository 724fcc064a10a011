package zkmodel

import (
	"maps"

	"gopherwood/internal/coord/migration/zab"
	"gopherwood/internal/platform/member"
)

// config is a list of members with its version (QuorumMaj). It is never changed in place.
type config struct {
	lines   member.Lines
	version int64
}

func parseConfig(text []byte) config {
	lines, version := member.ParseConfig(string(text))
	return config{lines, version}
}

func (c config) text() []byte { return []byte(c.lines.Config(c.version)) }

func (c config) isVoter(sid int64) bool {
	l, ok := c.lines[uint64(sid)]
	return ok && !l.Observer
}

func (c config) hasQuorum(agree map[int64]bool) bool {
	voters, n := c.lines.Voters(), 0
	for _, l := range voters {
		if agree[int64(l.ID)] {
			n++
		}
	}
	return 2*n > len(voters)
}

// isVoter reports whether a server votes in the committed or in the proposed configuration.
func (p *process) isVoter(sid int64) bool { return p.config.isVoter(sid) || p.lastSeen.isVoter(sid) }

// hasAllQuorums asks for a majority of the committed configuration, and of a newer one that was proposed.
func (p *process) hasAllQuorums(agree map[int64]bool) bool {
	return p.config.hasQuorum(agree) && (p.lastSeen.version <= p.config.version || p.lastSeen.hasQuorum(agree))
}

// line finds a server in the committed or in the proposed configuration.
func (p *process) line(sid int64) (member.Line, bool) {
	if l, ok := p.config.lines[uint64(sid)]; ok {
		return l, true
	}
	l, ok := p.lastSeen.lines[uint64(sid)]
	return l, ok
}

// setLastSeen notes a proposed configuration (QuorumPeer.setLastSeenQuorumVerifier).
func (p *process) setLastSeen(c config) {
	if p.settings.ReconfigEnabled && c.version != p.lastSeen.version {
		p.lastSeen, p.host.next = c, &c
	}
}

// commitConfig makes a newer configuration the committed one, and rewrites the files (QuorumPeer.processReconfig).
// It reports whether the server has to leave its role. heir is the designated leader, or noLeader.
func (p *process) commitConfig(c config, heir int64) (major bool) {
	was := p.config
	if !p.settings.ReconfigEnabled || c.version <= was.version {
		return false
	}
	p.config, p.host.members = c, c
	if c.version >= p.lastSeen.version {
		p.lastSeen, p.host.next = c, nil
	}
	p.db.showConfig(c)
	if maps.Equal(was.lines, c.lines) {
		return false
	}
	p.logf("commits configuration %#x with voters %v", c.version, voterIDs(c))
	promoted := c.isVoter(p.id) && !was.isVoter(p.id)
	if promoted && p.serving && p.settings.Version < "3.9.4" {
		p.host.ensemble.Failf("ZooKeeper %s was made a voter without a restart, which can lose data (ZOOKEEPER-4925)", p.settings.Version)
	}
	if promoted && !p.settings.SyncEnabled {
		p.takeSnapshot()
	}
	major = promoted || was.isVoter(p.id) && !c.isVoter(p.id)
	if heir == noLeader {
		p.designated = false
		return major || !was.isVoter(p.vote.Leader) || !c.isVoter(p.vote.Leader)
	}
	if heir != p.vote.Leader {
		p.vote, p.designated = zab.Vote{Leader: heir, Zxid: c.version, Round: -1, Epoch: -1}, true
		return true
	}
	return major
}

func voterIDs(c config) (ids []uint64) {
	for _, l := range c.lines.Voters() {
		ids = append(ids, l.ID)
	}
	return ids
}
