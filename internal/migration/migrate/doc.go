// Package migrate takes over what a ZooKeeper has on disk, and gives it back.
//
//	version-2/snapshot.*, log.* ──▶ Read ──▶ a tree ──▶ replica.Seed
//	version-2/snapshot.*        ◀── Write ◀── a tree ◀── the log of a data directory
//
// The formats are those of internal/migration/zkdata; what transactions do is in internal/state/tree.
//
// A ZooKeeper's directory alone doesn't say what its ensemble has committed: the last transactions in it may never have
// reached a majority. So Read takes the directories of several members, and goes as far as a majority of them does. Of one
// directory it takes everything, as ZooKeeper itself does when that server leads after a restart.
package migrate
