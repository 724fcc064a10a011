package replica

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/engine/peer"
	"gopherwood/internal/platform/member"
)

// How a server finds its ensemble. An empty directory gets a random incarnation, written down before anybody hears of
// it. Then the server asks its peers, and one of three things holds:
//
//   - a peer belongs to an ensemble that was formed with this very incarnation: the server starts as one of its first
//     voters. It never voted, since it would have written that it had started;
//   - a peer belongs to an ensemble formed without it: this is a replacement for a lost disk. Once that ensemble has a
//     leader it asks to join, and the leader adds it as a learner and later swaps it for its predecessor. Until then it
//     commits to nothing, because the ensemble may have to be recovered, and it helps to form no new, empty one;
//   - no peer belongs to any, and ALL that vote have answered and name the same voters: the incarnations make the
//     ensemble, the same wherever it is computed. An observer waits until it is formed, and joins. A majority is not
//     enough here: the servers that are missing might be the ones that hold the data.

// formAlone bootstraps the ensemble of a server that lists no other.
func (r *Replica) formAlone() error {
	if r.cfg.alone() {
		err := r.dir.Bootstrap([]member.ID{r.dir.ID.RaftID})
		r.lineage.SetEnsemble(r.dir.ID.ClusterID)
		return err
	}
	r.dir.ID.Restored = true // the first of an ensemble, like one that was restored
	if err := r.admit(func() error { return r.dir.Bootstrap([]member.ID{r.dir.ID.RaftID}) }); err != nil {
		return err
	}
	return r.fencing.awaitFormerEnsemble(r.ctx)
}

// form finds the ensemble.
func (r *Replica) form() error {
	known := make(map[uint16]peer.Probe)
	var lastLog time.Time
	toldOfEnsemble, toldOfServices, began := false, 0, time.Now()
	for replies, probed := range r.probing {
		established, services := r.info.Load().Established, len(r.refusals.otherServices())
		news := established && !toldOfEnsemble || services != toldOfServices
		if probed && (news || time.Since(lastLog) > formLogEvery) {
			toldOfEnsemble, toldOfServices, lastLog = established, services, time.Now()
			r.waitsFor(known)
		}
		for _, m := range replies {
			known[m.From.Server()] = m.Probe
			r.hear(m.Probe.Members)
		}
		s := r.survey(known, time.Since(began))
		r.dir.Findings.Peers, r.dir.Findings.PeerEvidence = s.peers, s.conflict
		switch v, err := r.dir.Decide(); {
		case err != nil:
			return err
		case v.Action == datadir.Bootstrap:
			return r.admit(func() error { return r.dir.Bootstrap(s.founders) })
		case v.Action == datadir.Join:
			return r.admit(func() error { return r.dir.Join(s.ensemble) })
		}
	}
	return ErrClosed
}

// probing runs the loop's calls while there is no node, and probes the other servers at intervals. It yields their
// replies, and whether it has just probed, until the replica stops.
func (r *Replica) probing(yield func(replies []*peer.Message, probed bool) bool) {
	var work batchOfEvents
	for ask := time.Tick(formEvery); ; {
		probed := false
		select {
		case <-ask:
			r.broadcast(&peer.Message{Kind: peer.KindProbe, From: r.dir.ID.RaftID, Probe: *r.info.Load()})
			probed = true
		case <-r.inbox.wake:
		case <-r.ctx.Done():
			return
		}
		r.inbox.take(&work)
		for _, c := range work.calls {
			c.run()
		}
		replies := slices.DeleteFunc(work.messages, func(m *peer.Message) bool { return m.Kind != peer.KindProbeReply })
		if !yield(replies, probed) {
			return
		}
	}
}

// broadcast sends a message to all other servers that are known.
func (r *Replica) broadcast(m *peer.Message) {
	for server := range r.addresses() {
		r.transport.Send(server, m) // it drops one to this server
	}
}

// waitsFor says, in the log and in the status, which servers have not been heard of.
func (r *Replica) waitsFor(known map[uint16]peer.Probe) {
	if r.info.Load().Established {
		why := "its data directory is empty, and the existing ensemble has no leader that could add it"
		if aside := r.lineage.SetAside(); aside != "" {
			why += " (to bootstrap without the data in " + aside + ", move that data elsewhere and restart)"
		}
		hint := datadir.RecoverHint
		if e := r.cfg.Evidence; e != nil {
			why = "its data directory is empty, but " + e.What + ", and no other server has a leader that could add it"
			hint = e.Remedy
		}
		if r.database.hasState() {
			why = "its database holds a state, but its data directory is empty, and no other server has a leader that could add it"
			hint = "joining will overwrite the database, so copy it first if it may be the last copy; if all data directories are lost, pass its View to replica.Seed"
		}
		r.forming.note(why, false)
		r.log.Warn("this server is waiting: " + why + "; start the other voters with their data directories; " + hint)
		return
	}
	var missing []string
	for _, server := range slices.Sorted(maps.Keys(r.cfg.Peers)) {
		if server == r.cfg.ServerID || r.cfg.observes(server) {
			continue
		}
		if why := r.refusals.otherServices()[server]; why != "" {
			missing = append(missing, fmt.Sprintf("%d (%s): %s", member.Number(server), r.cfg.Peers[server], why))
		} else if p, ok := known[server]; !ok {
			missing = append(missing, fmt.Sprintf("%d (%s)", member.Number(server), r.cfg.Peers[server]))
		} else if p.ClusterID == 0 && p.Established {
			missing = append(missing, fmt.Sprintf("%d (%s), which has seen an earlier ensemble with data (restore that ensemble, or restart all servers to bootstrap an empty one)", member.Number(server), r.cfg.Peers[server]))
		} else if p.ClusterID == 0 && !r.agrees(&p) {
			missing = append(missing, fmt.Sprintf("%d (%s), whose server list differs from this server's", member.Number(server), r.cfg.Peers[server]))
		}
	}
	if len(missing) == 0 {
		return
	}
	r.forming.note("waiting for server "+strings.Join(missing, ", "), false)
	r.log.Info("waiting for other servers: a new ensemble bootstraps once all of its servers have responded; start the missing servers, or correct the server list", "missing", missing)
}

// survey is what the peers of an empty server have said. The zero value is nothing conclusive.
type survey struct {
	peers    datadir.Peers
	founders []member.ID // with PeersBootstrap
	ensemble uint64      // with PeersHaveLeader
	conflict error       // with PeersInEnsembles
}

// survey finds out which of the three cases holds. Replies are looked at in the order of server ids.
func (r *Replica) survey(known map[uint16]peer.Probe, waited time.Duration) survey {
	join, exists := uint64(0), r.info.Load().Established
	fresh := []member.ID{r.dir.ID.RaftID}
	for _, server := range slices.Sorted(maps.Keys(known)) {
		p := known[server]
		if p.ClusterID == 0 {
			if _, listed := r.cfg.Peers[server]; listed && !r.cfg.observes(server) && r.agrees(&p) {
				fresh = append(fresh, p.RaftID)
			}
			continue
		}
		ids := make([]member.ID, 0, len(p.Members))
		for _, m := range p.Members {
			ids = append(ids, m.RaftID)
		}
		if slices.Contains(ids, r.dir.ID.RaftID) {
			return survey{peers: datadir.PeersBootstrap, founders: ids}
		}
		if p.Leader == 0 {
			if info := *r.info.Load(); p.Established {
				info.Established = true
				r.info.Store(&info)
			}
			exists = true
			continue
		}
		if join != 0 && join != p.ClusterID {
			conflict := fmt.Errorf("the servers in the list belong to different ensembles, %016x and %016x",
				join, p.ClusterID)
			return survey{peers: datadir.PeersInEnsembles, conflict: conflict}
		}
		join = p.ClusterID // also from one who does not know the founders, because it joined later itself
	}
	if join != 0 {
		return survey{peers: datadir.PeersHaveLeader, ensemble: join}
	}
	awaited := func(server uint16) bool {
		patience := absentTicks * r.cfg.Tick
		if r.transport.Connected(server) {
			patience = silentTicks * r.cfg.Tick
		}
		return known[server].RaftID == 0 && waited < patience
	}
	if slices.ContainsFunc(r.cfg.Observers, awaited) {
		return survey{} // an observer may be the one that has the data
	}
	if !exists && len(fresh) == r.cfg.voters() && !r.cfg.observes(r.cfg.ServerID) {
		slices.Sort(fresh)
		return survey{peers: datadir.PeersBootstrap, founders: fresh}
	}
	return survey{}
}

// admit stores that this server belongs to an ensemble, which takes several syncs, and then tells the others.
func (r *Replica) admit(store func() error) error {
	r.forming.note("writing its first Raft log to disk", true)
	if err := store(); err != nil {
		return err
	}
	r.info.Store(&peer.Probe{ClusterID: r.dir.ID.ClusterID, RaftID: r.dir.ID.RaftID, Members: r.founders()})
	r.lineage.SetEnsemble(r.dir.ID.ClusterID)
	r.transport.SetIdentity(r.dir.ID.RaftID, r.dir.ID.ClusterID)
	return nil
}
