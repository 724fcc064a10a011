package doctor

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"gopherwood/internal/platform/member"
	"gopherwood/replica/admin"
)

// slowRemedy is for a quorum that is connected, and makes no progress. No data is lost then, and a recovery would only
// put it at risk.
const slowRemedy = "start any server that is down; check the disks and links of the others, and leave them running: they resume by themselves"

// slowness names slow disks, slow links and wrong clocks. Every member knows them of all that it hears from, so one
// answer is enough; a server's own is preferred.
func (r *Report) slowness(all []Member) {
	views := statuses(all)
	examined, pairs := map[uint16]bool{}, map[[2]uint16]bool{}
	for _, own := range []bool{true, false} {
		for _, s := range views {
			for _, m := range s.Members {
				if m.Measured && !examined[m.Server] && own == (m.Server == s.Server) {
					examined[m.Server] = true
					r.diskAndClock(s, m)
				}
			}
		}
	}
	for _, own := range []bool{true, false} {
		for _, s := range views {
			if own != hasFastLink(s) {
				r.links(s, pairs)
			}
		}
	}
	r.commitWaits(views)
}

// commitWaits reports writes that wait too long. They are one server's problem if a leader's own do not wait.
func (r *Report) commitWaits(views []*admin.Status) {
	commits := slices.ContainsFunc(views, func(s *admin.Status) bool {
		return s.Leads && s.QuorumConnected && !s.Stalled && seconds(s.CommitWaitSeconds) < maxCommitWait/2
	})
	for _, s := range views {
		switch {
		case s.Leader == 0 || seconds(s.CommitWaitSeconds) <= maxCommitWait:
		case commits:
			r.Add("error", s.Server, "check its disk, and its link to the leader, also with full-sized packets",
				"it has seen no write committed for %v", rounded(s.CommitWaitSeconds))
		default:
			r.Add("error", 0, slowRemedy, "no write has been committed for %v", rounded(s.CommitWaitSeconds))
			return
		}
	}
}

// isDiskStalled reports whether a server's sync has been in progress for so long that its vote can't be counted on.
func isDiskStalled(s *admin.Status) bool { return seconds(s.WriteAgeSeconds) > maxCommitWait }

// diskAndClock looks at what s has measured of m.
func (r *Report) diskAndClock(s *admin.Status, m admin.Member) {
	const do = "check its storage, other I/O (iostat -x 1) and IOPS limits"
	switch own := m.Server == s.Server; {
	case own && (s.DiskFull || len(s.DeletedFiles) > 0): // it has a finding of its own
	case own && isDiskStalled(s):
		r.Add("error", m.Server, do, "its disk is stalled: a sync has been in progress for %v", rounded(s.WriteAgeSeconds))
	case seconds(m.DiskSeconds) > maxHealthySync:
		r.Add("warning", m.Server, do, "its disk is slow: a recent sync took %v", rounded(m.DiskSeconds))
	}
	if offset := m.ClockOffsetSeconds; seconds(offset).Abs() > maxClockOffset {
		side := "ahead of"
		if offset < 0 {
			offset, side = -offset, "behind"
		}
		r.Add("warning", m.Server, "synchronize the clocks, for example with NTP; timestamps follow the majority's meanwhile", "its clock is %v %s the ensemble's time", rounded(offset), side)
	}
}

func hasFastLink(s *admin.Status) bool {
	return slices.ContainsFunc(s.Members, func(m admin.Member) bool {
		return m.Server != s.Server && m.Measured && m.Connected && seconds(m.RoundTripSeconds) <= maxHealthyRoundTrip
	})
}

// links names the slow links of s that are not in named yet. If s has a fast one too, the cause is at their other ends.
func (r *Report) links(s *admin.Status, named map[[2]uint16]bool) {
	add := func(server uint16, trips ...string) {
		r.Add("warning", server, "check the network's latency and bandwidth, and the servers' load; a write takes up to two round trips",
			"its network is slow: a round trip takes %s", strings.Join(trips, " and "))
	}
	trip := func(s float64, to uint16) string {
		return fmt.Sprintf("%v to server %d", rounded(s), member.Number(to))
	}
	var slow []string
	for _, m := range s.Members {
		pair := [2]uint16{min(s.Server, m.Server), max(s.Server, m.Server)}
		if seconds(m.RoundTripSeconds) <= maxHealthyRoundTrip || named[pair] {
			continue
		}
		if named[pair] = true; hasFastLink(s) {
			add(m.Server, trip(m.RoundTripSeconds, s.Server))
		} else {
			slow = append(slow, trip(m.RoundTripSeconds, m.Server))
		}
	}
	if len(slow) > 0 {
		add(s.Server, slow...)
	}
}

func seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

// rounded has the precision that is worth reading.
func rounded(s float64) time.Duration {
	if s >= 10 {
		return seconds(s).Round(time.Second)
	}
	return seconds(s).Round(10 * time.Millisecond)
}

// isOverruled reports whether diskAndClock names the server's own clock.
func isOverruled(s *admin.Status) bool {
	return slices.ContainsFunc(s.Members, func(m admin.Member) bool {
		return m.Server == s.Server && seconds(m.ClockOffsetSeconds).Abs() > maxClockOffset
	})
}
