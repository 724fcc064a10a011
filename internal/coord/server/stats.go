package server

import (
	"sync/atomic"

	"gopherwood/internal/coord/server/metrics"
	"gopherwood/zk"
)

// Stats are a server's counters. Each is added to once per burst or batch, not per request. Only the server adds; any
// goroutine reads.
type Stats struct {
	Received  atomic.Int64 // requests, connect requests and commands included
	Sent      atomic.Int64 // replies and events
	RecvBytes atomic.Int64
	SentBytes atomic.Int64
	Rejected  atomic.Int64 // connections beyond a limit, or without a leader
	Dropped   atomic.Int64 // connections that ended without closeSession
	AuthFails atomic.Int64
	LateHands atomic.Int64 // connections whose handshake took too long

	TLSFails      atomic.Int64 // connections that ended in the TLS handshake, or before it
	TLSExceeded   atomic.Int64 // of them for MaxTLSHandshakes
	TLSHandshakes atomic.Int64 // under way

	ThrottledOps  atomic.Int64 // requests that waited too long for their turn
	LargeRejected atomic.Int64
	Throttled     metrics.Latency // how long requests waited for their turn

	EnsembleOK, EnsembleFail, EnsembleSkip atomic.Int64 // clients that named this ensemble, another, or none

	Connects    atomic.Int64 // requests for a session, a new one or one that is there
	Reopened    atomic.Int64 // of them for one that is there
	Revalidated atomic.Int64 // sessions that other servers took up again while this one led

	Expired    atomic.Int64                                         // sessions that this server's commands expired
	Reaped     atomic.Int64                                         // container and TTL nodes, likewise
	Live       atomic.Int64                                         // commands applied after it had caught up
	Led        atomic.Int64                                         // of those while this server led
	Followed   atomic.Int64                                         // and while it followed
	Voted      atomic.Int64                                         // and had a vote
	Looked     atomic.Int64                                         // times that it looked for a leader
	Elections  metrics.Latency                                      // times without a leader, of a server with a vote
	Snapshots  metrics.Latency                                      // times to write a snapshot
	Syncs      metrics.Latency                                      // times to write and sync a batch of the log
	EventBytes atomic.Int64                                         // of watch events
	Fired      [int(zk.EventNodeChildrenChanged) + 1]metrics.Spread // connections told, by event type

	Way           Way             // of the ensemble's commands
	Followers     Followers       // of this server when it leads
	Away          metrics.Latency // times in which it took no requests for want of a leader, or to catch up with one
	LeaderAway    metrics.Latency // of them those after which it led
	FollowerSyncs metrics.Latency // times to catch up with a leader, with a vote
	ObserverSyncs metrics.Latency // and without

	Read, Written metrics.Namespaces // bytes

	Replies   metrics.Sizes // of single replies
	Proposals metrics.Sizes // of the commands that this server has applied

	ops [opSlots]atomic.Int64
}

// reset is the command srst.
func (s *Stats) reset() {
	s.Received.Store(0)
	s.Sent.Store(0)
	s.Replies.Reset()
}
