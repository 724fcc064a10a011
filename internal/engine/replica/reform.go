package replica

import (
	"gopherwood/internal/engine/membership"
	"gopherwood/internal/engine/peer"
)

// reform makes the servers that were configured voters again, once all of them have joined the one that was restored
// and leads. A call of Reconfigure ends it, and another voter does for good: from then on the server is a member like
// any other. A seeded server needs only a majority of them: see hold.
func (r *Replica) reform() {
	if r.node.Held() {
		r.hold.step(r.node)
		return
	}
	if len(r.node.ConfState().GetVoters()) > 1 {
		r.reformed()
		return
	}
	if r.shapedIn != 0 || !r.node.Leadership().Mine || len(r.cfg.Peers) == 1 {
		return
	}
	var target []peer.Member
	for _, m := range r.ensemble() { // others may have joined since
		if _, ok := r.cfg.Peers[m.ServerID]; !ok {
			target = append(target, m)
		}
	}
	for _, m := range r.cfg.members() {
		if m.Observer && r.lists.members[m.ServerID].Role == membership.None && r.cfg.voters() > 1 {
			continue // the voters don't wait for it
		}
		target = append(target, m)
	}
	switch err := r.node.Reconfigure(target); {
	case err != nil:
	case r.node.Changed(): // nothing is left to be changed: the others only observe
		r.reformed()
	default:
		r.log.Info("all servers have joined the restored server; promoting them to voters", "servers", len(target))
	}
}

// reformed makes a server that was restored a member like any other.
func (r *Replica) reformed() {
	r.dir.ID.Restored, r.dir.ID.Bootstrap = false, nil
	if err := r.dir.Save(); err != nil {
		r.log.Warn("the ensemble is complete again after the restore, but the identity file could not be updated; the next start will retry", "error", err)
	}
}
