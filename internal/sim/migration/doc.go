// Package migration runs the move from ZooKeeper from a seed, in one goroutine and in simulated time: a ZooKeeper ensemble, an
// ensemble of ours that follows it, clients of both, and faults; then the switch, by stopping or by a change of ZooKeeper's members
// while servers of both sides die.
//
//	zooKeeper: a log for each server, a majority's acknowledgements,       ours: one log, a tree for each server,
//	elections, sessions and their owners, observers                        leaders that change; the real follow.Follower
//	      ▲                    ║ the real packets, over lines that are late and break ║            ▲
//	      └── clients          ╚══════════════════════════════════════════════════════╝   clients ─┘
//
// What is real: packages follow, zab, zkdata and tree. Our own replication is a log that never forgets, because internal/sim has
// the real one; what it does to a Follower is here: proposals are late, those of a former leader come later still, a server
// may die with some of them, and a leader that is cut off goes on for a while. ZooKeeper is a model that knows what matters here: it commits what a majority has, an election takes
// the longest log, a leader without a majority gives up within a tick, a request is checked against its session's owner when its
// turn comes, and a snapshot shows what came after it.
//
// # What is checked
//
//   - Every replica has ZooKeeper's tree, by ZooKeeper's digest after each transaction, and node by node at the end.
//   - What a client was told to be done is done, once; what nobody answered is done at most once.
//   - Nothing that ZooKeeper has acknowledged is missing after the switch, and it acknowledges nothing from then on.
//   - The switch succeeds, or has changed nothing. Whether the members have changed is certain once a majority of both sides is back.
//   - This ensemble has the say only with the promises of a majority of the old voters, some of which may take no notice of the change.
package migration
