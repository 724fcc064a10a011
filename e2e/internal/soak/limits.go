package soak

import "time"

const (
	// faultPeriod is the time from the start of one fault to that of the next.
	faultPeriod = 3 * time.Minute
	// A fault lasts between these two. Both exceed the timeouts of elections and heartbeats.
	shortestFault, longestFault = 10 * time.Second, 40 * time.Second
	// aftermath is how long reactions to a fault may follow its end. TCP's retransmissions have backed off by then.
	aftermath = 45 * time.Second

	samplePeriod = 10 * time.Second
	// minTrendSamples is how many samples without a fault a quarter needs for its trend to be judged.
	minTrendSamples = 30
	// tolerance is the share by which a quantity may grow, in addition to its slack.
	tolerance = 0.15

	// queuedPackets keeps a burst from overflowing a host's device, so that packets are lost only during a fault.
	queuedPackets = 20_000

	// stepLimit is how long one step of a client may take, also during a fault.
	stepLimit = 2 * time.Minute
	// maxExamples is how many unexplained lines of each message are reported.
	maxExamples = 3
)
