// Package migrate imports and exports ZooKeeper's on-disk data, and probes live ZooKeeper servers.
//
//	version-2/snapshot.*, log.* ──▶ Read ──▶ a tree ──▶ replica.Seed
//	version-2/snapshot.*        ◀── Write ◀── a tree ◀── the log of a data directory
//
// The formats are those of internal/coord/migration/zkdata; what transactions do is in internal/coord/state/tree.
//
// One ZooKeeper's directory doesn't show what its ensemble has committed: its last transactions may never have reached
// a quorum. So Read takes the directories of several members, and reads as far as a majority of them goes. From a
// single directory it takes everything, as ZooKeeper does when that server leads after a restart.
package migrate
