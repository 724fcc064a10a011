// Package follow makes an ensemble follow a live ZooKeeper ensemble: the leader observes ZooKeeper's leader, and what it
// gets goes through the log, so that all servers have ZooKeeper's tree (internal/state/tree/follow.go has what the state keeps).
//
//	ZooKeeper's leader ══ link ═▶ reader: packets ─▶ zab.Learner ─▶ Ensemble.Propose: transactions, answers
//	                          ◀═ sender: what clients ask for, in the order of the log; acknowledgements, pings
//
// A Follower runs on every server and does something on the one that leads. It has no state that would be missed: where
// it is, and what was asked and not answered, is in the tree, so the next leader goes on from there.
//
// # What clients ask for
//
// A link begins with REVALIDATE for the sessions whose requests are still to be answered, and with a sync. Whatever an
// older link has passed on is a transaction by the time that the sync is answered, or never will be: ZooKeeper refuses it,
// as the sessions are the new link's. So what is passed on then is passed on once.
//
// What an older link has sent may be late, though, and its server may not know yet that it is deposed: claims.go has the rules
// by which it is refused.
//
// # Goroutines
//
// Run is one goroutine. For each link it reads, and a second one sends. Ensemble.Wait and the connection are all that they
// wait for.
package follow
