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
//
// # Results
//
// "make sim-ark-scale" simulates servers with 16 disks each and 24 replicas per disk. A new replica is complete after
// 2.5 s, and there are no clients or files. The figures are from one run on the machine of docs/reference/benchmarks.md.
//
// The leader's load per second of virtual time: requests served, per-replica reports received, check requests sent,
// traffic and CPU time.
//
//	Servers  State                        Requests  Reports    Checks  MB in  MB out  CPU ms
//	18       Idle                         302       0          0       0.25   0.08    35
//	         Every replica being written  302       3,500      0       0.57   0.14    39
//	         A server dies, first 3 s     306       4,400      2,200   0.68   0.44    180
//	         Healing, 2.7 s               356       16,000     2,500   1.7    1.4     240
//	         New leader, first 3 s        636       23,000     2,300   8.9    0.28    120
//	         Baseline                     306       116,000    0       10     1.1     430
//	180      Idle                         3,018     0          0       2.4    0.68    220
//	         Every replica being written  3,017     35,000     0       5.7    1.3     380
//	         A server dies, first 3 s     3,218     12,000     0       3.8    2.9     430
//	         Healing, 2.7 s               3,827     53,000     25,000  8.1    11      1,450
//	         New leader, first 3 s        6,761     265,000    23,000  109    2.6     1,480
//	         Baseline                     3,050     1,150,000  0       105    11      5,670
//
// Its memory (not its resident size), and the time to fail over the dead server's 384 replicas:
//
//	Servers  Chains  Memory, idle  After healing  Failover
//	18       2,304   6 MiB         7 MiB          0.56 s
//	180      23,040  52 MiB        59 MiB         0.58 s
//
// Notes:
//
//   - The baseline is the same idle cluster with a report for every replica in every heartbeat.
//   - The new leader is measured from the moment the old one loses power. No replica is evicted. Until there is a leader,
//     storage servers retry their heartbeats with all reports, which causes most of that traffic.
//   - A topology change starts a background check, which sends one request to each replica. Checks are spaced out, so one
//     may fall into the failover or into the healing.
//   - Bytes include Raft's messages; requests do not.
//   - A CPU sample is 10 ms. CPU time excludes TLS.
//   - The failover times show timeouts only.
package arkscale
