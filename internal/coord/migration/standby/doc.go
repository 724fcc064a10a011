// Package standby acts as the Zab leader of the old ZooKeeper servers after a cutover. They replicate every write,
// serve their clients and forward those clients' writes, so that a rollback is possible at any time.
//
//	History    the most recent transactions, in ZooKeeper's encoding
//	Standby    serves their connections: it answers election votes, and syncs learners by DIFF or SNAP. It admits only
//	           the old servers (admit.go), and connects to them to fence those with an outdated configuration (fence.go)
//
// One port serves as both quorum and election port, because the first bytes tell the protocols apart. Any server of
// this ensemble can serve any learner; elections direct them to the leader.
package standby
