// Package database implements kv.DB with an embedded engine, Pebble. It holds the namespace and the chunk tables.
//
// A database has no write-ahead log of its own: its owner is a replica.Durable, whose Raft log replays what a crash
// has undone. A crash leaves the database as it was after some batch.
//
// All blocks have checksums, and a background scrub reads them. A database in which corruption was seen is verified in
// full when it is opened again, and refused with [ErrCorrupt] if that confirms it.
package database
