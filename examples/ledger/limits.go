package main

import "time"

const (
	// maxMemoBytes bounds the memo of one journal entry.
	maxMemoBytes = 1 << 20
	// maxClients bounds the client sessions; a registration beyond it evicts the oldest. It is part of the replicated
	// logic, so it must be the same on every member.
	maxClients = 1 << 16
	// maxRecordBytes bounds a key or a value that Restore reads.
	maxRecordBytes = 2 * maxMemoBytes
	// restoreBatchBytes is how much of a snapshot Restore holds in memory.
	restoreBatchBytes = 1 << 20
	// memTableBytes is the size of Pebble's write buffer. A crash loses up to memTables of them, which replica replays.
	memTableBytes = 4 << 20
	memTables     = 3
	// cacheBytes is the size of Pebble's block cache, which the write buffers count against.
	cacheBytes = 48 << 20
	// requestTimeout bounds the wait for a command or a linearizable read.
	requestTimeout = 10 * time.Second
	// shutdownTimeout bounds the leadership transfer at shutdown.
	shutdownTimeout = 5 * time.Second
)
