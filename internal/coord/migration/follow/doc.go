// Package follow replicates a live ZooKeeper ensemble: this ensemble's leader is an observer of ZooKeeper's leader, and
// proposes what it receives to the Raft log, so that all servers have ZooKeeper's tree. The replicated state is in
// internal/coord/state/tree/follow.go.
//
//	ZooKeeper's leader ══ link ═▶ reader: packets ─▶ zab.Learner ─▶ Ensemble.Propose: transactions, answers
//	                          ◀═ sender: client requests, in log order; acknowledgements, pings
//
// A Follower runs on every server, and is active on the leader. It has no durable state of its own: its position and
// the unanswered requests (tree.Ask) are in the tree, so the next leader resumes from there.
//
// # Forwarded requests
//
// A link begins with a REVALIDATE for each session that has unanswered requests, and a sync. When the sync is answered,
// each request that an older link forwarded has either committed or never will: ZooKeeper refuses it, because the new
// link owns the session. So each request executes exactly once.
//
// An older link's packets may arrive late, though, and its server may not know yet that it is deposed. claims.go has
// the rules that make ZooKeeper refuse them.
//
// # Goroutines
//
// Run is one goroutine, which also reads each link. A second one sends, and a third proposes to the log. They block
// only in Ensemble and on the connection.
package follow
