// Package migration is a server's part in a live migration: following a ZooKeeper ensemble (following.go), the cutover
// and rollback (takeover.go), and leading ZooKeepers that stand by (standby.go). The state machine calls it through
// hooks.go, and it reaches the server through [Clients] and [Ensemble].
//
// The packages below it speak ZooKeeper's protocols and files, and carry out the operator's commands.
package migration
