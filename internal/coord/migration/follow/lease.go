package follow

import (
	"time"

	"gopherwood/internal/coord/state/tree"
)

// JoinLease is how long the servers stay ready to vote in ZooKeeper after the last request to do so. The command that
// requested it may have been killed.
const JoinLease = 30 * time.Second

// RenewJoin extends the lease.
func (f *Follower) RenewJoin() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.joinUntil = f.e.Now().Add(JoinLease)
}

// ExpireJoins ends a join whose lease has run out, until the server is closed. A new leader grants a whole lease. A
// reconfig that is in doubt keeps the join, and so does a ZooKeeper without a leader, which may need these votes.
func (f *Follower) ExpireJoins() {
	for signal := NewSignal(); f.e.Wait(signal, idle); {
		term, leads := f.e.Leads()
		s, _ := f.state()
		if !leads || !s.Joining || s.Proposed != 0 || !f.Status().Follows {
			f.RenewJoin()
			continue
		}
		f.mu.Lock()
		expired := f.e.Now().After(f.joinUntil)
		f.mu.Unlock()
		if expired {
			f.o.Log.Warn("the cutover was abandoned before its reconfig; ZooKeeper remains the source of truth")
			f.RenewJoin()
			_ = f.e.Propose((&tree.Command{Kind: tree.KindJoin, Term: term}).Append(nil), nil) // a closed server notices by itself
		}
	}
}
