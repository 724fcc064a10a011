package adminserver

import (
	"maps"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"

	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/member"
)

// The commands that tell of the ensemble's members.

func (o *Operator) putLeader(c *call) {
	if len(o.limits.Members) == 0 {
		c.fail(0, "server is not initialized") // what ZooKeeper says when it is alone
		return
	}
	a := o.srv.Account()
	leader := a.Members[uint64(a.Leader)] // none for -1
	c.put("is_leader", a.Leader == int64(o.limits.ID))
	c.put("leader_id", max(0, a.Leader))
	c.put("leader_ip", bareHost(&leader))
}

// bareHost is a member's host as its address has it, an IPv6 address in brackets.
func bareHost(l *member.Line) string {
	if l.Host == "" {
		return ""
	}
	addr := l.PeerAddr()
	return addr[:strings.LastIndexByte(addr, ':')]
}

func (o *Operator) putVoters(c *call) {
	view := map[uint64]any{}
	for id, m := range o.srv.Account().Members {
		if m.Observer {
			continue
		}
		view[id] = map[string]any{"server_addresses": []string{m.PeerAddr()}, "election_addresses": []string{bareHost(&m) + ":" + strconv.Itoa(m.ElectionPort())},
			"client_address": m.ClientListen(), "learner_type": "participant"}
	}
	c.put("current_config", view)
}

// putObservers lists the learners that follow this server, which only a leader has: what ZooKeeper tells of its
// connections to them is 0 where there is no such thing.
func (o *Operator) putObservers(c *call) {
	infos := []object{}
	st, a := o.raftStatus(), o.srv.Account()
	for _, m := range st.Members {
		if a.Mode != "leader" || !m.Learner || !m.Connected {
			continue
		}
		addr := ""
		if l, ok := a.Members[member.Number(m.ServerID)]; ok {
			addr = l.PeerAddr()
		}
		var established any // null if it is not known
		if since := a.Stats.Followers.Since(m.ServerID); !since.IsZero() {
			established = since.UnixMilli()
		}
		infos = append(infos, object{
			{"remote_socket_address", addr},
			{"sid", member.Number(m.ServerID)},
			{"established", established},
			{"queued_packets", 0},
			{"queued_packets_size", 0},
			{"packets_received", 0},
			{"packets_sent", 0},
			{"requests", 0},
			{"last_zxid", -1},
		})
	}
	c.put("synced_observers", countMembers(&st).syncedObservers)
	c.put("observers", infos)
}

// putZabState: there is no Zab here. Its phases have counterparts all the same: a server looks for a leader, catches up
// with it, or serves.
func (o *Operator) putZabState(c *call) {
	a := o.srv.Account()
	self, ok := a.Members[o.limits.ID]
	if !ok {
		c.put("voting", false)
		c.put("zabstate", "")
		return
	}
	rep := o.srv.Replica()
	c.put("myid", o.limits.ID)
	c.put("is_leader", a.Mode == "leader")
	c.put("quorum_address", multiAddress(self.Host, self.PeerPort))
	c.put("election_address", multiAddress(self.Host, self.ElectionPort()))
	c.put("client_address", a.ClientAddr)
	c.put("voting", rep != nil && rep.Status().Role != "learner")
	c.put("last_zxid", hex(a.Zxid))
	c.put("zab_epoch", a.Zxid>>32)
	c.put("zab_counter", a.Zxid&(1<<32-1))
	state := "broadcast"
	switch {
	case a.Leader < 0:
		state = "election"
	case !o.srv.IsServing():
		state = "synchronization"
	}
	c.put("zabstate", state)
}

// multiAddress is one address as ZooKeeper shows its MultipleAddresses.
func multiAddress(host string, port int) object {
	addr := net.JoinHostPort(host, strconv.Itoa(port))
	return object{
		{"empty", false},
		{"all_addresses", []string{addr}},
		{"wildcard_addresses", []string{net.JoinHostPort("0.0.0.0", strconv.Itoa(port))}},
		{"all_ports", []int{port}},
		{"all_host_strings", []string{host}},
		{"reachable_address", addr},
		{"all_reachable_addresses", []string{addr}},
		{"all_reachable_addresses_or_all", []string{addr}},
		{"reachable_or_one", addr},
		{"one", addr},
	}
}

// putProperties are what a Java program would find in its system properties and is true here.
func (o *Operator) putProperties(c *call) {
	all := map[string]string{
		"file.separator": string(os.PathSeparator), "path.separator": string(os.PathListSeparator), "line.separator": "\n",
	}
	for _, e := range o.environment() {
		switch e[0] {
		case "os.name", "os.arch", "os.version", "go.version", "user.name", "user.home", "user.dir":
			all[e[0]] = e[1]
		}
	}
	for _, key := range slices.Sorted(maps.Keys(all)) {
		c.put(key, all[key])
	}
}

// syncedLag is how many entries a follower may be behind and still count as synced.
const syncedLag = 1000

// headcount is what a server knows of the members. Those that keep up are synced.
type headcount struct {
	voters, syncedObservers    int
	connected, syncedFollowers int // of the others
}

func countMembers(st *replica.Status) (n headcount) {
	for _, m := range st.Members {
		synced := m.Active && m.Match+syncedLag >= st.Commit
		connected := m.Connected && m.RaftID != st.RaftID
		n.voters += boolean(!m.Learner)
		n.syncedObservers += boolean(m.Learner && synced)
		n.connected += boolean(connected)
		n.syncedFollowers += boolean(connected && !m.Learner && synced)
	}
	return n
}

// raftStatus is zero while the server has no replica.
func (o *Operator) raftStatus() (st replica.Status) {
	if rep := o.srv.Replica(); rep != nil {
		st = rep.Status()
	}
	return st
}
