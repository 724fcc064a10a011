// Package masters implements the metadata servers. They replicate the topology (servers, disks and chains) and the
// namespace. Of file data they have only those of small files; see namespace.Inline.
//
//	clients ── Command, Query ──▶ any server ──▶ replica ──▶ State: topology and namespace, the same on each
//	storage ── Heartbeat ───────▶ the leader: reconfigures chains (topology.Coordinator), expires sessions, collects garbage
//	admins ─── Manage ──────────▶ the leader: moves replicas between disks (package rebalance)
//	both ───── Watch ───────────▶ any server: topology changes, for clients and storage
//
// A client's command is applied exactly once, however often and to whichever server it is sent: each channel of a
// session has one command in flight, and the result of the last one is part of the state.
//
// Cluster time, which storage servers use to reject late requests, never goes back: a leader issues no time beyond the
// last committed [wire.OpReserveTime], and the next leader starts there.
package masters
