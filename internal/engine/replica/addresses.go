package replica

import (
	"crypto/sha256"
	"encoding/binary"
	"maps"
	"net"
	"net/netip"
	"slices"

	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/peer"
	"gopherwood/internal/platform/member"
)

// addresses are all places where each server may listen, the most likely one first. Loop goroutine.
func (r *Replica) addresses() map[uint16][]string {
	all := make(map[uint16][]string)
	add := func(server uint16, addr string) {
		if !member.Nowhere(addr) && !slices.Contains(all[server], addr) {
			all[server] = append(all[server], addr)
		}
	}
	own, listed := r.lists.own, maps.Clone(r.cfg.Peers)
	for server, e := range own.List { // it follows the configuration while the server runs
		listed[server] = e.Addr
	}
	for _, server := range own.Moved {
		add(server, listed[server])
	}
	for _, m := range r.book.members {
		add(m.ServerID, m.PeerAddr)
	}
	for _, more := range []map[uint16]string{r.book.strangers, listed, r.lists.next, own.Former} {
		for server, addr := range more {
			add(server, addr)
		}
	}
	// What a server says of itself counts only if it is news: lists may differ on purpose, for proxies or NAT.
	for server, h := range r.lists.heard {
		addr, known := h.List[server].Addr, all[server]
		if len(known) > 0 && !slices.Contains(h.Moved, server) {
			continue
		}
		if len(known) > 0 && member.Nowhere(addr) {
			host, _, _ := net.SplitHostPort(known[0]) // if that fails, add drops the result
			addr = net.JoinHostPort(host, portOf(addr))
		}
		add(server, addr)
	}
	// A member that was away learns from the others where its new leader is, whom it would not admit otherwise.
	for _, from := range slices.Sorted(maps.Keys(r.lists.heard)) {
		if applied, _ := r.node.Applied(); r.lists.heard[from].Applied > applied {
			for server, e := range r.lists.heard[from].Members {
				add(server, e.Addr)
			}
		}
	}
	return all
}

// instance is peer.Config.Instance.
func (r *Replica) instance() peer.Instance {
	place := sha256.Sum256([]byte(r.dir.Place()))
	return peer.Instance{
		ID: binary.LittleEndian.Uint64(place[:]) | 1, Start: uint64(r.dir.ID.Origin), Previous: uint64(r.dir.PreviousOrigin),
		Moving: len(r.lists.own.Moved) > 0,
	}
}

// lastIPs is peer.Config.LastIPs. The IP address of a name says nothing about another name.
func lastIPs(d *datadir.Dir) map[uint16]netip.Addr {
	ips := maps.Clone(d.Local.LastIPs)
	maps.DeleteFunc(ips, func(server uint16, _ netip.Addr) bool { return slices.Contains(d.Local.Servers.Moved, server) })
	return ips
}

// dialPeers tells the transport where the servers are.
func (r *Replica) dialPeers() {
	all, likeliest := r.addresses(), make(map[uint16]string)
	for server, addrs := range all {
		likeliest[server] = addrs[0]
	}
	r.transport.SetPeers(likeliest)
	r.transport.SetAlternates(all)
}

// dialled is peer.Config.Dialled. What was sent to the server before the connection was open has been dropped.
func (r *Replica) dialled(server uint16, err error) {
	r.refusals.dialled(server, err)
	if r.fencing.dialled(server, err) {
		r.call(func() {
			if !r.stopping() {
				r.fencing.stopAsReplaced(server)
			}
		}, nil)
	}
	if err != nil {
		return
	}
	r.callNode(func(n *node.Node) {
		n.PeerReachable(server)
		r.lists.send()
		r.dir.Local.LastIPs = r.transport.LastIPs()
		r.lists.save()
	})
}

// followPort listens on the port that the ensemble has for this server, if a reconfiguration has changed it. Until that
// succeeds the others can't connect, and so it is tried again.
func (r *Replica) followPort() {
	i := slices.IndexFunc(r.book.members, func(m peer.Member) bool { return m.RaftID == r.dir.ID.RaftID })
	if applied, _ := r.node.Applied(); r.transport == nil || !r.cfg.ownPort || i < 0 || applied < r.lists.own.Since {
		return
	}
	port := portOf(r.book.members[i].PeerAddr)
	if port == "" || port == r.listening || slices.Contains(r.lists.own.Moved, r.cfg.ServerID) { // an edit is newer
		return
	}
	host, _, err := net.SplitHostPort(r.cfg.Listen)
	if err == nil {
		err = r.transport.Relisten(net.JoinHostPort(host, port))
	}
	if err != nil {
		if r.book.failedPort != port { // told once
			r.book.failedPort = port
			r.log.Error("a reconfig changed this server's peer port, but the new port can't be opened; free the port or revert the change", "port", port, "error", err)
		}
		return
	}
	r.log.Info("a reconfig changed this server's peer port", "from", r.listening, "to", port)
	r.listening, r.book.failedPort = port, ""
}

// portOf is the port of host:port; "" of anything else.
func portOf(addr string) string {
	_, port, _ := net.SplitHostPort(addr)
	return port
}
