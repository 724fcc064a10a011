// Package zab speaks ZooKeeper's own replication protocol with ZooKeeper's servers, 3.4 to 3.9.
//
// A Learner is an observer: it gets everything that a ZooKeeper ensemble commits, from its leader, and passes on what its own
// clients want to write. A leader lets in observers that nobody has listed, and they never count for anything. A Handler is
// the other side: it leads ZooKeepers that follow.
//
//	Packet, Reader    the messages between servers as bytes
//	Learner           one connection to a leader, stepped: packets in, packets out, transactions in their order
//	Handler           one connection from a server that follows, likewise
//	Greeting, Vote    what a server hears on its election port, and answers
//
// There is no socket, no clock and no goroutine in it: whoever has the connection reads packets, and calls Receive.
package zab
