// Package leadership is what a server does for the whole ensemble while it leads: it expires sessions, deletes container and
// TTL nodes that are due, keeps /zookeeper/config up to date, and makes the changes of members that clients ask for.
//
//	Clock, Tick, LeaderChanged, MembersChanged, Message,             Host: Propose, Reconfigure, Tell
//	Applied, SessionOpened, SessionEnded             ──▶  Leader  ──▶
//	                                                        │
//	                                                        ▼
//	                                                      the tree, which it only reads
//
// It is stepped: no clock, goroutine, lock or socket. The goroutine that applies the log calls everything. Every server
// has a Leader, which does nothing until its server leads.
//
// What it decides are commands. The tree carries out those that end sessions or delete nodes only in the term in which
// they were decided, so a deposed leader can't expire anybody.
//
// # Sessions
//
// A session is due at its last sign of life plus its timeout, rounded up to the next tick as ZooKeeper does
// (ExpiryQueue.roundToNextInterval): with a tick of 2 s, a timeout of 4 s takes between 4 and 6 s. The leader looks
// through all sessions once per tick.
//
// Everyone gets the full timeout again when a server becomes the leader, and when the leader itself stood still (a Tick
// later than Options.PauseMs after the one before it, or earlier than it): in both cases nobody listened, so silence
// proves nothing. Of several pauses in one silence the first does that, the others only do not count.
//
// Sessions are heard by the server that their clients are connected to, which tells the leader a few times a second
// (message.go). If a server tells nothing, because it has died or is too busy, that says nothing about its clients:
// they have their full timeout again, from when the leader notices. So in the reconnect storm after a server's death
// its clients have a whole timeout to get through, and not what was left of it. A session gets that once for each
// sign of life, however often its server falls silent.
package leadership
