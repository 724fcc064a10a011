package adminserver

import (
	"strconv"
	"time"

	"gopherwood/internal/coord/server/metrics"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/member"
)

// slownessSamples are what this server has measured of its own disk and clock, and of its links.
func slownessSamples(st *replica.Status) []sample {
	var own replica.MemberStatus
	roundTrips := metrics.Keyed{}
	for _, m := range st.Members {
		if m.RaftID == st.RaftID {
			own = m
		} else if m.Measured {
			roundTrips[strconv.FormatUint(member.Number(m.ServerID), 10)] = m.RoundTripMs
		}
	}
	return []sample{
		{"raft_disk_latency_ms", own.DiskLatencyMs, gauge, "Slowest write to the Raft log in the last 10 to 20 s, including the one in progress, in ms."},
		{"raft_round_trip_ms", roundTrips, gauge, "Round-trip time to another member, in ms, by server ID."},
		{"raft_clock_offset_ms", own.ClockOffsetMs, gauge, "How far this server's clock is ahead of the majority's, in ms; 0 within 1 s of it."},
		{"raft_commit_wait_ms", st.CommitWaitMs, gauge, "How long writes have been waiting without any being committed, in ms."},
	}
}

// whyStalled says why a serving server would give a client no session in time; "" if it would.
func whyStalled(st *replica.Status) string {
	wait := time.Duration(st.CommitWaitMs) * time.Millisecond
	if wait <= maxReadyCommitWait {
		return ""
	}
	return "no write has been committed for " + wait.Round(time.Second).String() + ", so new sessions wait: the disks or links of a quorum are stalled"
}
