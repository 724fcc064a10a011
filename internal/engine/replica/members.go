package replica

import (
	"maps"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/peer"
	"gopherwood/internal/platform/member"
)

// book is where the servers are: those of the configuration, the members, whose addresses may be newer, and strangers
// who have said where they are, so that they can be answered. It belongs to the loop goroutine.
type book struct {
	members    []peer.Member // those with an address
	strangers  map[uint16]string
	failedPort string // that this server should listen on and can't
	told       string // members, as the log has them last
}

// introduction is what this server's probes say of members: those who formed its ensemble; before that, with whom it
// would form one, and where it is itself, so that it can be answered.
func (r *Replica) introduction() []peer.Member {
	if r.dir.ID.Formed() {
		return r.founders()
	}
	members := r.cfg.members()
	for i, m := range members {
		if m.ServerID == r.cfg.ServerID {
			members[i].RaftID = r.dir.ID.RaftID
		}
	}
	return members
}

// founders are those who formed the ensemble, and where they are for this server.
func (r *Replica) founders() (members []peer.Member) {
	for _, id := range r.dir.ID.Bootstrap {
		members = append(members, peer.Member{RaftID: id, ServerID: id.Server(), PeerAddr: r.cfg.Peers[id.Server()]})
	}
	return members
}

// hear notes what another server's list calls this one.
func (r *Replica) hear(told []peer.Member) {
	for _, m := range told {
		if m.ServerID == r.cfg.ServerID && !member.Nowhere(m.PeerAddr) {
			r.called.Store(&m.PeerAddr)
		}
	}
}

// Reached is where the other servers reach this one, as far as it knows: its own address in Peers, or, if that is one to
// listen on (0.0.0.0), what the others' lists say, or where they have connected, or this machine's name. "" if it does not know.
func (r *Replica) Reached() string {
	if own := r.cfg.Peers[r.cfg.ServerID]; !member.Nowhere(own) {
		return own
	}
	if called := r.called.Load(); called != nil {
		return *called
	}
	if r.transport != nil && r.transport.Reached() != "" {
		return r.transport.Reached()
	}
	name, err := os.Hostname()
	if port := portOf(r.cfg.Peers[r.cfg.ServerID]); err == nil && port != "" {
		return net.JoinHostPort(name, port)
	}
	return ""
}

// agrees says whether a server that has no ensemble yet would form one with the same servers as this one.
func (r *Replica) agrees(p *peer.Probe) bool {
	voters := 0
	for _, m := range p.Members {
		if m.Observer {
			continue
		}
		if _, ok := r.cfg.Peers[m.ServerID]; !ok || r.cfg.observes(m.ServerID) {
			return false
		}
		voters++
	}
	return voters == r.cfg.voters() && !p.Established
}

// meet notes where a server says it is, if nobody has said so before. It is called on the transport's goroutines.
func (r *Replica) meet(from member.ID, told []peer.Member) {
	server := from.Server()
	i := slices.IndexFunc(told, func(m peer.Member) bool { return m.RaftID == from && m.PeerAddr != "" })
	if _, ok := r.cfg.Peers[server]; ok || server == 0 || i < 0 || r.transport.Knows(server, told[i].PeerAddr) {
		return
	}
	addr := told[i].PeerAddr
	r.call(func() {
		if slices.ContainsFunc(r.book.members, func(m peer.Member) bool { return m.RaftID == from }) {
			return
		}
		if len(r.book.strangers) >= maxStrangers {
			r.forgetStrangers()
		}
		if _, ok := r.book.strangers[server]; !ok && len(r.book.strangers) >= maxStrangers {
			r.log.Warn("too many join requests from unknown servers; ignoring this one", "server", member.Number(server), "addr", addr)
			return
		}
		r.book.strangers[server] = addr
		r.dialPeers()
	}, nil)
}

// forgetStrangers drops those that are no longer connected, so that they keep nobody out.
func (r *Replica) forgetStrangers() {
	connected := make(map[uint16]bool)
	for id := range r.up {
		connected[id.Server()] = true
	}
	maps.DeleteFunc(r.book.strangers, func(server uint16, _ string) bool { return !connected[server] })
}

// describe is the members for a line of the log, as in "1 (a:2888), 2 (b:2888) observer".
func describe(members []peer.Member) string {
	if len(members) == 0 {
		return "not known yet"
	}
	var all []string
	for _, m := range members {
		text := strconv.FormatUint(member.Number(m.ServerID), 10)
		if m.PeerAddr != "" {
			text += " (" + m.PeerAddr + ")"
		}
		switch {
		case m.Observer:
			text += " observer"
		case m.Learner:
			text += " learner"
		}
		all = append(all, text)
	}
	return strings.Join(all, ", ")
}

// membersChanged brings the book up to the members.
func (r *Replica) membersChanged(members []peer.Member) {
	if text := describe(members); text != r.book.told {
		r.book.told = text
		r.log.Info("ensemble membership changed", "members", text)
	}
	r.roles.Store(new(slices.Clone(members)))
	r.lists.membersChanged()
	r.book.members = nil
	for _, m := range members {
		if !member.Nowhere(m.PeerAddr) {
			r.book.members = append(r.book.members, m)
			delete(r.book.strangers, m.ServerID)
		}
	}
	if r.transport != nil {
		ids := make([]member.ID, len(members))
		for i, m := range members {
			ids[i] = m.RaftID
		}
		r.transport.SetMembers(ids)
		r.dialPeers()
	}
	r.followPort()
}

// isObserver is peer.Config.IsObserver. The membership goes before the list. A server that neither knows can only ask
// to join.
func (r *Replica) isObserver(server uint16) bool {
	if members := r.roles.Load(); members != nil {
		if i := slices.IndexFunc(*members, func(m peer.Member) bool { return m.ServerID == server }); i >= 0 {
			return (*members)[i].Observer
		}
	}
	_, listed := r.cfg.Peers[server]
	return !listed || r.cfg.observes(server)
}

// askToJoin asks everybody to be let in: when this server is no member, and now and then when it has been without a
// leader for long, for it may have been removed and not know. Only the leader acts on it.
func (r *Replica) askToJoin() {
	if r.node.Leadership().Leader != 0 || r.node.GivesWay() {
		r.leaderTick, r.warnedTick = r.tick, 0
	}
	r.warnOfNoQuorum()
	isMember := slices.ContainsFunc(r.node.State().Members(), func(m peer.Member) bool { return m.RaftID == r.dir.ID.RaftID })
	if isMember && r.tick-r.leaderTick < uint64(joinAnyway/r.cfg.Tick) {
		return
	}
	applied, _ := r.node.Applied()
	me := peer.Member{
		ServerID: r.cfg.ServerID, RaftID: r.dir.ID.RaftID, PeerAddr: r.cfg.Peers[r.cfg.ServerID], Learner: true,
		// One that has followed the ensemble and is no member now was removed: it goes on as a guest.
		Observer: r.cfg.observes(r.cfg.ServerID) && applied <= node.BootstrapIndex,
	}
	r.broadcast(&peer.Message{Kind: peer.KindJoin, From: r.dir.ID.RaftID, Join: peer.Join{Member: me}})
}

// warnOfNoQuorum says what to do when there has been no leader for long.
func (r *Replica) warnOfNoQuorum() {
	since := func(tick uint64) time.Duration { return time.Duration(r.tick-tick) * r.cfg.Tick }
	if since(r.leaderTick) >= noQuorumAfter && (r.warnedTick == 0 || since(r.warnedTick) >= noQuorumEvery) {
		r.warnedTick = r.tick
		if r.node.QuorumPresent() {
			r.log.Warn("there is no leader, although a majority of the voters is connected; an election needs their disks, so look for slow disks and links: gopherwood cluster doctor",
				"for", since(r.leaderTick).Round(time.Second))
			return
		}
		r.log.Warn("no quorum: start the other voters with their data directories, and check the network; "+datadir.RecoverHint,
			"for", since(r.leaderTick).Round(time.Second), "members", r.book.told)
	}
}

// ToMember sends a datagram to the MessageHandler of a member, by its raft id, best effort; data becomes the replica's.
func (r *Replica) ToMember(to member.ID, data []byte) {
	r.callNode(func(n *node.Node) { n.ToMember(to, data) })
}
