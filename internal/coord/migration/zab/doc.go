// Package zab speaks ZooKeeper's own replication protocol with ZooKeeper's servers, 3.4 to 3.9.
//
// A Learner is an observer: it receives everything that a ZooKeeper ensemble commits from the leader, and forwards its
// own clients' writes. A leader accepts unlisted observers, which never count toward a quorum. The leader's side, for
// ZooKeepers that follow this ensemble, is in package standby.
//
//	Packet, Reader    the encoding of quorum packets
//	Learner           a state machine for one connection to a leader: packets in; packets and ordered transactions out
//	Greeting, Vote    the messages on the election port
//
// The package has no sockets, clocks or goroutines: the owner of the connection reads packets, and calls Receive.
package zab
