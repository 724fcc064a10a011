// Package slow compares Gopherwood with Apache ZooKeeper on slow disks and slow links. Both run as real processes with
// the same zoo.cfg (tickTime=2000, initLimit=10, syncLimit=5), and serve ZooKeeper's Java client.
//
// A cell of the table is a fault, the servers that have it, and whether the leader is killed:
//
//	sync-1.5s     every fsync, fdatasync and O_DSYNC write takes that long, and a disk does one at a time
//	stall-13s     none of those completes for that long
//	rtt-0.3s      the round-trip time between the affected servers and all others; clients' links are not delayed
//	narrow-4mbit  each of those links carries 4 Mbit/s in each direction, and the writers write 1 MB instead of 100 bytes
//	outage-2s     no packet passes between the servers for that long, every 15 s
//	sidecar       the servers connect through local TCP proxies; one restarts, and its old connections never close
//	mtu           the server's packets of over 1,400 bytes to other servers are lost, and the writers write 3 kB
//	herd-read     800 more sessions read one znode of 900 kB at once, over loopback
//	herd-list     400 more sessions list one znode with 100,000 children at once
//
// Each server starts with two sessions that know all servers: a writer with a timeout of 30 s, which has one write in
// flight, pauses for 100 ms after each and starts at most four per second, and an idle session with a timeout of 10 s.
// An expired session is replaced.
//
// The fault begins at 0 s. At 5 s the leader gets SIGKILL, if the cell says so, and is not restarted. At 8 s a new
// client with a timeout of 30 s arrives at each server. Counting ends at 60 s, or 40 s after a stall has ended.
// A herd runs alone, for 40 s. The column "Served" counts its successful reads, or the restarted server once it serves.
//
// TestTable (`make slow`) fails where Gopherwood is worse than ZooKeeper by more than the margins in limits_test.go and
// the disconnects listed in required_test.go. TestShort (`make e2e`) runs three shortened cells without ZooKeeper.
// Both need GOPHERWOOD_E2E=1, Linux, root, /dev/fuse and /dev/net/tun. TestTable's other variables:
//
//	GOPHERWOOD_SLOW_CELLS=stall.*all    a regular expression for the cells to run
//	GOPHERWOOD_SLOW_TARGET=gopherwood   measure only this target (or zookeeper), and reuse the other's saved results
//	GOPHERWOOD_SLOW_PARALLEL=12         how many ensembles run at once
//	GOPHERWOOD_E2E_BINARY=path          run this gopherwood instead of building one
//
// Results and logs are saved in .cache/slow/TARGET/CELL. The table of all saved results is .cache/slow/table.md.
package slow
