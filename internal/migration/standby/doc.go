// Package standby leads the ZooKeepers that have lost the say to this ensemble and follow it from then on: they keep all that is
// written, serve their clients, and pass on what those write, so that they can have the say again at any time.
//
//	History    the last transactions, as ZooKeeper's servers read them
//	Standby    takes their connections: who asks for the leader is told, and who joins it gets all that it lacks. It admits only the
//	           old servers (admit.go), and calls them, which fences those with an outdated configuration (fence.go)
//
// It has one port for what ZooKeeper has two for, as the first bytes tell them apart. Any server of this ensemble can have the
// link of any ZooKeeper; they are sent to the one that leads.
package standby
