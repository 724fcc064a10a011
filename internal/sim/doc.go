// Package sim simulates the coordination service. It supplies two workloads to the engine's simulator (package
// sim/engine), whose comment describes seeds, faults and the checks that hold for every workload:
//
//   - "tree" is the real tree as the state machine, with the simulator's own clients (forest.go).
//   - "server" is the real server with ZooKeeper clients, as an engine.Service (world.go).
//
// The tests that draw a workload from the seed are here too, as are the regression scripts in testdata.
//
// # The workload "server"
//
// internal/coord/server runs as it is: its goroutines are coroutines that the event heap resumes, one at a time (task.go), behind task.Runtime, and its
// connections are lines (line.go): streams with a window that are late, stand still, break with or without notice, and hold a server's writes up when the client
// does not read. service.go is between server and node what package replica is in production, back-pressure in Propose included; the bounds are drawn small.
//
// A swarm of clients (zkclient.go) speaks the wire protocol as ZooKeeper's libraries do: pipelines of every operation, every kind of watch, moves to other
// servers with the session, the last zxid and the watches (setWatches, setWatches2), locks by the recipe. They sleep, stay away for too long, leave, and send
// requests that arrive at a server that they have left. What each is told is held against the chronicle (chronicle.go), the state, the events and the
// writes by zxid of a tree that is fed with every command as it is applied first; zkcheck.go lists the checks. Besides: the writes of one connection are applied as
// they were sent, each once, and none after a later connection of the session has been let in; at a session's end its ephemeral nodes are gone; sequence numbers
// rise; one client at a time has a lock, and no other one thinks that it does, however their clocks go (package lease); nobody is told that a session has expired that has not, and none expires while all is well and its client is
// heard; no queue is longer than its bound; and when the process ends, every goroutine of its server does. After the healing each client
// gets more writes than a server takes at a time, a sync and a read through. What the clients have seen of a few nodes (zkwitness.go) is judged at the end by package
// history, which knows nothing of the chronicle. In some seeds clients also use ClickHouse Keeper's operations (zkkeeper.go), whose
// outcomes a model predicts that shares no code with the tree (keepermodel.go).
//
// Each server records its history in a real journal, on a volume that fills up, loses power and is lost with its disk, and that
// has write errors, damage and purges of its own (history_volume.go). Feeds move from server to server (history_feed.go), and in some
// seeds undos are part of the workload. Every page must equal the chronicle's record, which is itself checked against the tree's
// events and reads (history_reference.go), so all journals agree. Only a snapshot from the leader, a disk fault or retention may
// leave a gap.
//
// # Stalled goroutines
//
// The profile Stalls stops each kind of a server's goroutines in turn, and then several at once, for longer than a
// session (stalls.go). No session may expire, and no lock may pass on, while its client still trusts its connection.
//
// # Limits
//
// In the profile Limits, an operator sets, changes and removes quotas on rates, watches and ephemeral znodes while the
// clients run (zkquota.go). Its seeds take turns: no faults, all faults, and stalls. All checks above still apply. Only
// a new watch or an ephemeral znode under such a quota may be refused, and then has no effect. Without faults, no
// session may expire, and no client may give up its connection.
//
// # Pairs of faults
//
// The profile Pairs has production's timeouts, 3 to 5 servers, and two overlapping faults (engine.FaultPair): a crash, power
// loss, pause or isolation of a server, a stalled, full or slow disk, slow links, or a link that is broken in one or
// both directions. Each lasts, or repeats with a period shorter than a session's timeout. Each server has a client that
// keeps writing, and one that dies just before the faults. The checks (pairs_check.go) go by what the faults leave
// possible, not by what the servers believe:
//
//   - While some voter reaches a majority, a majority completes writes, and so does every server that no fault touches.
//   - A leader that reaches a majority stays, and the servers that no fault touches keep their clients.
//   - A server completes writes within engine.RecoverWithin of the end of its faults.
//   - The code behind /readyz fails for a server that completes no writes, and succeeds for one that completes them
//     steadily, unless its disk is full.
//   - A dead client's session ends within two timeouts under one leader, and each new leader grants a full timeout.
//
// # What is not simulated yet
//
// Of the server TLS, SASL, descriptors (lines go the way of TLS connections), four-letter words, the admin port, local
// sessions, read-only mode, ACLs other than open ones and reconfig by clients.
package sim
