// Package arkscale measures the control traffic, CPU time and memory of Ark's metadata leader in large clusters.
//
// Three real metadata servers (masters.Master behind a wire.Server, with Raft on in-memory disks) run against simulated
// storage servers, in one process with virtual time and an in-memory network. A simulated server registers, sends
// heartbeats through package heartbeat, polls two metadata servers for routing updates and answers inventory requests. It
// stores nothing: a resync ends after a fixed time.
//
// CPU time comes from a CPU profile. Each metadata server is started under a profiler label, which its goroutines
// inherit, and only the samples with the leader's label count. They include the in-memory network in place of system
// calls, and exclude background garbage collection. Memory is by how much the live heap and the stacks shrink when the
// leader is stopped, before any other server can notice.
//
// Work takes no virtual time, so the simulation shows how much there is, not whether a given machine keeps up with it.
package arkscale
