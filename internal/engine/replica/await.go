package replica

import (
	"path/filepath"
	"time"

	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/platform/member"
)

// awaitRejoin waits until the others have shown that they work without this member. So if all were started with a wrong
// path to their databases, or were told by a copy of the ensemble that they are stale, none loses anything.
func (r *Replica) awaitRejoin() error {
	f := &r.dir.Findings
	why := f.Doubt() + "; it rejoins as a new member once the other servers have a leader"
	r.forming.note(why, false)
	otherwise := datadir.DatabaseHint
	if f.Marker == datadir.MarkerStale {
		otherwise = "it keeps its log. If that finding came from a copy of the ensemble, stop the copy, remove " +
			filepath.Join(r.dir.Path, datadir.StaleFile) + " and restart this server; " + datadir.RecoverHint
	}
	r.log.Error("this server can't resume: " + why + "; otherwise " + otherwise)
	if err := r.awaitLeader(); err != nil {
		return err
	}
	f.Peers = datadir.PeersHaveLeader
	return nil
}

// awaitLeader returns when another member has led for longer than a leader can without a quorum.
func (r *Replica) awaitLeader() error {
	var leader member.ID
	var since time.Time
	for replies := range r.probing {
		for _, m := range replies {
			switch leads := m.Probe.Leader == m.From; {
			case m.Probe.ClusterID != r.dir.ID.ClusterID:
			case !leads && m.From == leader:
				leader = 0
			case leads && m.From != leader:
				leader, since = m.From, time.Now()
			case leads && time.Since(since) > 2*r.cfg.ElectionTimeout+provenLeaderTicks*r.cfg.Tick:
				return nil
			}
		}
	}
	return ErrClosed
}
