// Package storage is a server's disks: it drives the targets of chains (package chain) by messages, disks and time.
//
//	clients ── Write, Read ──▶ target ◀── Pass ──▶ targets of other servers
//	                             │
//	                             ▼
//	                        chunkstore.Disk
//
// A target has a lock, and is stepped by whoever has news for it: a connection, the disk, or the clock. What it wants
// sent or written is done by others, so nobody waits with the lock.
//
// Several times in every lease the server tells the leading master how its targets are. Those that are answered may go
// on. A target that has left its chain is deleted when the leader says so, and the copies that fill a new one are paced.
//
// Each disk is watched, scrubbed and repaired by goroutines of its own. One that fails or hangs is left out of the
// reports; one that has gone back in time joins as a replacement. A corrupt chunk is replaced in place, from any replica
// with the same version, while its target stays in the chain.
package storage
