// Package wire carries requests, answers and data between clients, masters and storage.
//
//	greeting   "ark" and the version, 1                      by who has dialled
//	frame      bytes of the head (u32), bytes of the data (u32), head, data
//	head       kind (u8), number (uvarint), record           the answer has the same number; 0: there is none
//
// Numbers are little-endian, records are package codec's.
//
// A [Link] leads to one server. Small requests share a connection, where answers come in any order. What has many data
// has a connection of its own while it lasts, from a few: so a small request never waits behind a large one, and a
// receiver without room just doesn't read on. That is all the flow control there is, and TCP does it.
//
// Small reads, small writes and calls without data share one connection each, so that none queues behind another kind.
// No call has a fixed deadline: a link fails when its server neither moves data nor answers pings, and an [IdleContext]
// limits a caller's time without progress.
//
// A [Server] calls one function for each request, and answers whenever it likes.
package wire
