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
// A metadata server has one CPU, which serves its main port in order. Each read from a connection and each byte
// received or sent takes virtual time, fitted to the measured CPU time. Raft, the leader's own tasks and the probes
// between storage servers are not charged. Self-healing begins after 5 s, so an overload also causes moves.
//
// # Results
//
// "make sim-ark-scale" simulates servers with 16 disks each and 24 replicas per disk. A new replica is complete after
// 2.5 s, and there are no clients or files. The figures are from one run on the machine of
// docs/reference/benchmarks.md, with -arkscale.window 5s.
//
// The leader's load per second of virtual time: requests served, per-replica reports received, check requests sent,
// traffic and CPU time.
//
//	Servers  State                        Requests  Reports  Checks  MB in  MB out  CPU ms
//	18       Idle                         303       0        0       0.25   0.07    18
//	         Every replica being written  299       4,100    0       0.64   0.14    38
//	         Leader paused for 1 s        188       3,400    0       0.47   0.09    15
//	         Leader cut off for 3 s       208       3,400    1,700   0.52   1.7     100
//	         New leader, first 3 s        216       2,300    2,300   0.42   0.16    87
//	         A server dies, first 3 s     306       4,400    2,200   0.68   0.48    120
//	         Healing, 2.7 s               346       11,000   2,400   1.4    1.4     230
//	180      Idle                         3,028     0        0       2.5    0.65    180
//	         Every replica being written  2,894     41,000   0       6.3    1.3     370
//	         Leader paused for 1 s        1,969     28,000   0       4.3    0.87    240
//	         Leader cut off for 3 s       2,030     25,000   17,000  5.0    2.6     800
//
// Its memory when idle (not its resident size), and the time from a restart of all servers until all chains are fully
// replicated:
//
//	Servers  Chains  Memory  Restart
//	18       2,304   7 MiB   0.5 s
//	180      23,040  61 MiB  3 s, and 40 s in another run
//
// Notes:
//
//   - A pause is measured until all heartbeats have been answered promptly for a second.
//   - After a restart, each server fetches the whole topology twice. With 180 servers that can keep the leader busy for
//     longer than its patience, so chains change several times. Such a run takes over 10 minutes of CPU time.
//   - An overload extends the leases, and with them the failover time, until 30 s after its end. With the usual leases,
//     the 384 replicas of one of 18 servers fail over in 0.58 s.
//   - The new leader is measured from the moment the old one loses power. No replica is evicted.
//   - A topology change starts a background check, which sends one request to each replica. Checks are spaced out, so one
//     may fall into the failover or into the healing.
//   - Bytes include Raft's messages; requests do not.
//   - A CPU sample is 10 ms. CPU time excludes TLS.
package arkscale
