package health

import (
	"fmt"
	"time"

	"gopherwood/internal/cluster/doctor"
	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/state/tree"
)

// The checks of the replicated state, which is the same on all servers.

// shrinkListing is the remedy for every large listing.
const shrinkListing = "delete the children that are no longer needed, or spread them over several parents (gopherwood du, ls and " +
	"deleteall work at any size)"

// checkListings reports the znodes whose lists of children approach or exceed a limit.
func checkListings(r *doctor.Report, _ *doctor.Member, all []tree.Width) {
	for _, w := range all {
		node := znodeName(w.Path)
		what := fmt.Sprintf("the names of the %d children of %s take about %.1f MiB", w.Children, node, float64(w.Bytes)/(1<<20))
		raise := shrinkListing + "; or raise jute.maxbuffer in the clients that list it"
		switch {
		case w.Bytes > maxListing:
			r.Add("warning", 0, shrinkListing, "%s: above %d MiB, ZooKeeper's clients cannot list them", what, maxListing>>20)
		case w.Bytes > maxListing/2:
			r.Add("warning", 0, shrinkListing, "%s: at %d MiB, ZooKeeper's clients can no longer list them", what, maxListing>>20)
		case w.Bytes > maxJavaListing:
			r.Add("warning", 0, raise, "%s: above 1 MiB, Java clients with default settings cannot list them", what)
		default:
			r.Add("warning", 0, raise, "%s: at 1 MiB, Java clients with default settings can no longer list them", what)
		}
	}
}

// resetSequence is the remedy for a sequence counter that is running out.
const resetSequence = "move the application to a new parent znode, or stop it and delete and recreate this one, which restarts " +
	"the counter at 0; deleting only the children does not"

// checkSequences reports the counters that are high or exhausted.
func checkSequences(r *doctor.Report, _ *doctor.Member, all []tree.Sequence) {
	for _, seq := range all {
		node := znodeName(seq.Path)
		switch {
		case seq.IsExhausted():
			r.Add("error", 0, resetSequence, "the sequence counter of %s is exhausted: sequential creates under it fail", node)
		case seq.IsHigh():
			r.Add("warning", 0, resetSequence, "the sequence counter of %s is at %d%%: after %d more creates under it, sequential ones fail",
				node, seq.Used*100/tree.SequenceLimit, tree.SequenceLimit-seq.Used)
		}
	}
}

// znodeName is for a finding. An empty path is one that the reader may not see.
func znodeName(path string) string {
	if path == "" {
		return "a znode that you are not authorized to see"
	}
	return fmt.Sprintf("%q", path)
}

// checkLogTime reports that writes get a time in the future.
func checkLogTime(r *doctor.Report, _ *doctor.Member, t adminserver.LogTime) {
	ahead := time.Duration(t.AheadMs) * time.Millisecond
	if ahead <= 0 {
		return
	}
	r.Add("error", 0, "check the clocks, then start and upgrade all servers, or remove those that are gone: the leader then corrects "+
		"the time by itself. Until then, give history and restore a zxid instead of a time",
		"the log's time is %v ahead of the clock, because a clock was or is wrong: all writes get that one time as their mtime, "+
			"and TTL nodes do not expire", ahead.Round(time.Second))
}
