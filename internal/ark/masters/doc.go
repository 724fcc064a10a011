// Package masters keeps what the file system's servers agree on: who has which disk, who is in which chain, and the
// names of files. Its data never come here.
//
//	clients ── Do, Ask ──▶ any master ──▶ replica ──▶ State: fleet and names, the same on each
//	storage ── Beat ─────▶ the one that leads: decides who is in a chain (topology.Judge), expires sessions, has removed files' chunks removed
//	admins ─── Manage ───▶ the one that leads: moves replicas between disks (package rebalance)
//	both ───── Follow ───▶ any master: what has changed in the fleet
//
// A command of a client is carried out once, however often and to whichever master it is sent: a session's channel has
// one under way, and the answer to the last one is part of the state.
//
// The masters' time, by which storage tells late requests from others, never goes back: a leader tells none beyond the
// last [wire.Clock] that was agreed on, and the next one begins there.
package masters
