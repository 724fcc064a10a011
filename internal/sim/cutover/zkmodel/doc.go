// Package zkmodel is a model of ZooKeeper's servers for the cutover simulator. Its servers speak ZooKeeper's election
// protocol, Zab and the client protocol on the wire, to each other and to Gopherwood.
//
//	Host       a machine: a configuration file and a data directory, which outlive processes
//	process    one run of a server: looking (election), leading (leader) or following or observing (learner)
//	database   znodes and sessions, with ZooKeeper's digest
//
// Comments name the class or method of ZooKeeper 3.9 whose behaviour a part has. All state of an Ensemble is guarded by
// one mutex. Goroutines only wait for sockets and timers, and hold the mutex while they handle an event.
//
// The model lacks watches, ACL checks other than on /zookeeper/config, multi, sequential, container and TTL znodes,
// local sessions, fuzzy snapshots, TLS and SASL. Its disks are instantaneous and never lose what was written. An
// observer without a log takes a snapshot when it becomes a voter; in ZooKeeper only the leader does.
package zkmodel
