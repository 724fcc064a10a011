// Package client is a Go client for Gopherwood and for any ZooKeeper: context-aware, reconnecting, typed.
//
//	c, err := client.Connect(ctx, "zk1:2181,zk2:2181,zk3:2181/app", client.Options{})
//	data, stat, err := c.Get(ctx, "/config")
//
// One Client is one session. It keeps one connection and moves it to another server when it is lost:
//
//	              dial, handshake                   connection lost
//	Disconnected ─────────────────► SyncConnected ─────────────────► Disconnected …
//	      │ server: unknown session       │ identity refused               │
//	      ▼                               ▼                                ▼  Close, Detach
//	   Expired                        AuthFailed                         Closed        (these three are final)
//
// # Requests
//
// All methods are safe for concurrent use. Callers share the connection; requests are sent and answered in the order of
// their calls, and those of one goroutine are never reordered. A request that was not yet sent when the connection was
// lost waits for the next connection. A read that was in flight is retried (a few times; see maxSends in limits.go). A
// write that was in flight fails with zk.ErrConnectionLoss, and OutcomeUnknown reports true for the error, because the
// server may have applied it. Canceling a context removes a request from the queue or, if it was already sent, stops
// waiting for the response (for a write, OutcomeUnknown again reports true).
//
// # Watches
//
// A Watch delivers events on a channel, or to a callback with [Watch.Do]. An event is in the channel before any call
// returns whose result reflects the change. Watches survive reconnects: one-shot watches report what was missed;
// persistent watches get one event of type zk.EventNone, which signals that events may have been missed.
//
// # Large trees
//
// [Client.AllChildren], [Client.Describe], [Client.Walk] and [Client.DeleteAll] work on any number of nodes in bounded
// memory. [Options].RequestTimeout bounds each of their requests.
//
// # What it does not do
//
// The client does not cache, does not open a new session after its session has expired (the ephemeral nodes are gone,
// and only the application knows how to recover) and does not connect to read-only servers. [Options].SASL
// authenticates with a password, using DIGEST-MD5 or SCRAM-SHA-256; Kerberos is not supported.
//
// # Older servers
//
// ZooKeeper 3.4 and later is supported. Operations that a 3.4 server lacks fail with zk.ErrUnimplemented, and the
// connection stays open: Create2, Pipeline.Create, containers and TTLs, AddWatch, RemoveWatches, WhoAmI and MultiRead.
// A [Txn] works there, but does not return the Stat of the nodes that it creates.
package client
