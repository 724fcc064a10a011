// Package server is one Gopherwood server to its clients: it speaks ZooKeeper's client protocol, and is the state
// machine that package replica replicates.
//
//	client ═══ reader ──write──▶ Replicator.Propose ··· the log ··· Apply ──▶ request.Done ─┐
//	           (conn)  ──sync───▶ Replicator.ReadIndex ······················▶ request.Done ─┤
//	             │                                                   │                    │
//	             └──read──▶ execute                                fire: events           │
//	                          │  under Store.Mu (read)               │ under the lock     │
//	                          ▼                                      ▼                    ▼
//	client ◀═══ flush ◀──── out-buffer of the connection ◀───────────────────────────────────┘
//
// # The order of replies
//
// Replies come in the order of the requests, pings and failures too. A read is executed by its connection's reader if
// nothing of the session is under way. Otherwise it waits in the connection's queue, and the loop executes it right
// after the write in front of it was applied, before it applies the next: a pipeline [set, get, set] reads exactly what
// the first set wrote. A write behind a sync, or behind a costly read (read.go), is not proposed before that is
// answered.
//
// # The order of events
//
// Replies and events are appended to a connection's out-buffer while Store.Mu is held: by readers for reading, by the
// loop for writing. So an event is never before the reply that left its watch, and always before a reply that shows
// what it tells of, also before the reply to the session's own write.
//
// # Goroutines and locks
//
//	reader        one per connection: conn.serve. It takes TLS off (tls.go), alone decodes, adds to the queue, and
//	              takes the connection down
//	loop          the replica's: every method of machine.go, snapshot.go and leader.go, and all Done
//	flusher       sends what the loop appended in a batch; ends with it
//	writer        sends to one client that does not read fast enough; ends when it has
//	renewer       sends probes for connections whose output waits for a lease (lease.go); ends when there are none
//	acceptors, housekeeper, chores
//
// Where any of them waits is in package task (a condition, a time, an answer that somebody posts), in a net.Conn, or in
// the Replicator: Config.Runtime lets a simulation run them as tasks, one at a time.
//
// Locks are taken in the order Store.Mu, conn.mu, watchGuard.mu, Server.mu. None is held across a system call that may wait.
//
// # Bounds
//
// See limits.go. At a bound a connection is made to wait (its reader stops reading) or is closed with a line in the
// log. An idle connection holds no buffer.
//
// # What it does not do
//
// It decides nothing about znodes (package tree), nothing about consensus (package replica), and nothing for the
// ensemble: when sessions expire and who belongs to it is package leadership's, which leader.go carries out. Admission,
// history and migration are packages of their own, which parts.go assembles. What people and monitors are told is
// package adminserver's, which reads Account.
//
// What remains has over 6,000 lines, because it is one pipeline: the reader, the loop and the sender all work on a
// connection's queue and out-buffer under its lock, and a package boundary would have to export those.
package server
