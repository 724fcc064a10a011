package main

// The setups of servers that workloads need.
const (
	setupPlain = "plain" // default settings
	setupDNS   = "dns"   // Gopherwood serves DNS
	setupTLS   = "tls"   // both have TLS ports, for which ZooKeeper uses Netty
)

// A workload is one row of the table.
type workload struct {
	name    string
	setup   string
	prepare preparation
	// valueBytes is the size of the value that an operation stores, or 0 if the row shows no disk writes.
	valueBytes int
}

// A preparation creates the znodes and sessions of a workload, and returns its round.
type preparation func(*fixture) (round, error)

// A round loads an ensemble once, and measures the parts that count with the stopwatch.
type round func(*stopwatch) error

// workloads returns all rows, in the table's order.
func workloads() []workload {
	return []workload{
		{"idle, no sessions, per second", setupPlain, idle(0), 0},
		{"idle, 2,000 sessions, per second", setupPlain, idle(2000), 0},
		{"one client's sync", setupPlain, serialSync, 0},
		{"one client's set 100 B", setupPlain, serialSet, smallValue},
		{"set 10 KB", setupPlain, sets(10_000, clients), 10_000},
		{"set 100 KB", setupPlain, sets(100_000, clients), 100_000},
		{"set 100 KB, 500 znodes", setupPlain, sets(100_000, 500), 100_000},
		{"set 1 MB", setupPlain, sets(1_000_000, clients), 1_000_000},
		{"get 100 KB", setupPlain, gets(100_000), 0},
		{"get 1 MB", setupPlain, gets(1_000_000), 0},
		{"setWatches of 10,000", setupPlain, restoreWatches(10_000), 0},
		{"setWatches of 100,000", setupPlain, restoreWatches(100_000), 0},
		{"close a session with 10,000 watches", setupPlain, dropWatches(10_000), 0},
		{"close a session with 100,000 watches", setupPlain, dropWatches(100_000), 0},
		{"set with 30 recursive watchers", setupPlain, recursiveWatchers(30), 0},
		{"set with 300 recursive watchers", setupPlain, recursiveWatchers(300), 0},
		{"multiRead of 10", setupPlain, multiReads(10), 0},
		{"multiRead of 1,000", setupPlain, multiReads(1000), 0},
		{"watches_by_path of 100, beside wchp", setupPlain, listWatches(100), 0},
		{"watches_by_path of 50,000, beside wchp", setupPlain, listWatches(50_000), 0},
		{"ls -R of 1,000, with the command", setupPlain, listTree(1000), 0},
		{"ls -R of 50,000, with the command", setupPlain, listTree(50_000), 0},
		{"deleteall of 1,000, with the command", setupPlain, deleteTree(1000), 0},
		{"deleteall of 20,000, with the command", setupPlain, deleteTree(20_000), 0},
		{"DNS A of 10 over UDP, beside getChildren", setupDNS, lookUp(10, addressesOverUDP), 0},
		{"DNS SRV of 1,000 over TCP, beside getChildren", setupDNS, lookUp(1000, servicesOverTCP), 0},
		{"TLS get 100 B", setupTLS, gets(smallValue), 0},
		{"TLS get 100 KB", setupTLS, gets(100_000), 0},
		{"TLS set 100 B", setupTLS, sets(smallValue, clients), smallValue},
	}
}
