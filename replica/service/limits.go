package service

import "time"

// The limits.
const (
	// MaxArgumentBytes bounds the encoded argument of a command or query.
	MaxArgumentBytes = 2 << 20
	// MaxSessions and MaxReplyBytes bound the sessions of clients and their last replies. Beyond either, the least
	// recently used are dropped, until a sixteenth is free. A client has one for each of its concurrent commands.
	MaxSessions   = 1 << 16
	MaxReplyBytes = 64 << 20
	// MaxFeedEvents and MaxFeedBytes bound the events that the feed keeps. Beyond either, the oldest is dropped.
	MaxFeedEvents = 100_000
	MaxFeedBytes  = 32 << 20
	// MaxLeases bounds the leases, and MinTTL and MaxTTL their time to live.
	MaxLeases = 1 << 20
	MinTTL    = 500 * time.Millisecond
	MaxTTL    = 24 * time.Hour
)

const (
	maxArgumentDepth = 256 // of nested values; far less than a snapshot can hold

	pageEvents  = 1000 // of the feed, in one response
	pageBytes   = 1 << 20
	expiryBatch = 4096 // leases in one command

	maxPendingBytes = 256 << 20 // of the requests that a member is serving
	requestBytes    = 4 << 10   // that a request counts as, besides its argument

	feedWait        = 2 * time.Second        // for an event, after which a member checks that it is current
	ownReadWait     = 250 * time.Millisecond // for a client's write to be applied, after which a member asks the leader
	expiryPause     = 50 * time.Millisecond  // at least, between two searches for expired leases
	requestTimeout  = 30 * time.Second
	idleTimeout     = 2 * time.Minute // of a connection
	shutdownTimeout = 10 * time.Second

	attemptTimeout = 2 * time.Second
	firstPause     = 10 * time.Millisecond // after a round of failed attempts; it doubles
	maxPause       = 500 * time.Millisecond
	idleConns      = 1024 // of a client, for each member
)
