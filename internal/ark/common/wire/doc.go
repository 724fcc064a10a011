// Package wire is the RPC protocol between clients, metadata servers and storage servers.
//
//	preamble   "ark" and the version, 1                      sent by the dialer
//	frame      head length (u32), data length (u32), head, data
//	head       kind (u8), number (uvarint), record           the response has the same number; 0: no response
//
// Integers are little-endian, and records are encoded by package codec.
//
// A [Link] connects to one server. Small requests are multiplexed on a shared connection, and their responses arrive in
// any order. Bulk requests are pipelined on a few other connections (lanes), so a small request never waits behind a
// large one. A receiver without buffer space stops reading: TCP back-pressure is the only flow control.
//
// Small reads, small writes and calls without data share one connection each, so that none queues behind another kind.
// No call has a fixed deadline: a link fails when its server neither moves data nor answers pings, and an [IdleContext]
// limits a caller's time without progress.
//
// With TLS, one system call reads or writes many records (records.go).
//
// A [Server] calls one function for each request, which may respond asynchronously.
package wire
