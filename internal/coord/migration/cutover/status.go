package cutover

import (
	"cmp"
	"slices"
	"strconv"

	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/migration/follow"
	"gopherwood/internal/platform/member"
)

// isPending reports whether a rollback has ended writes, and ZooKeeper has not taken over yet.
func isPending(s *adminserver.Migration) bool { return s.Pending || s.State == "returned" }

func isLeading(s *adminserver.Migration) bool { return s.State == "leading" }

// isLinked reports whether the ensemble follows ZooKeeper and has its tree.
func isLinked(s *adminserver.Migration) bool {
	return s.State == "following" && s.Follows && s.Differs == "" && !isPending(s)
}

// oldLines are ZooKeeper's servers, with the addresses at which they are contacted.
func oldLines(s *adminserver.Migration) member.Lines {
	lines, _ := member.ParseConfig(s.Servers) // the server wrote it
	return lines
}

// originalLines are the server.N lines with which ZooKeeper's servers are started.
func originalLines(s *adminserver.Migration) string {
	lines, _ := member.ParseConfig(cmp.Or(s.Original, s.Servers))
	return lines.String()
}

func isQuorum(n int, lines member.Lines) bool { return 2*n > len(lines.Voters()) }

// parseZxid reads a zxid of a status; -1 if there is none.
func parseZxid(text string) int64 {
	zxid, err := strconv.ParseInt(text, 0, 64)
	if err != nil {
		return -1
	}
	return zxid
}

// standbyVoters are ZooKeeper's original voters that are in sync as a standby: each once, the most advanced last.
func standbyVoters(s *adminserver.Migration, gone Gone) []adminserver.Standby {
	lines := oldLines(s)
	latest := map[uint64]adminserver.Standby{} // one that has moved to another member may be listed by both
	for _, z := range s.Standby {
		if was, listed := latest[z.ID]; !listed || z.HeardMs < was.HeardMs {
			latest[z.ID] = z
		}
	}
	var voters []adminserver.Standby
	for _, l := range lines.Voters() {
		if z := latest[l.ID]; z.Follows && !gone.has(l.ID) {
			voters = append(voters, z)
		}
	}
	slices.SortStableFunc(voters, func(a, b adminserver.Standby) int { return cmp.Compare(parseZxid(a.Zxid), parseZxid(b.Zxid)) })
	return voters
}

// MissingPromises are the old voters that have not connected to an ensemble in the state "elected".
func MissingPromises(s *adminserver.Migration) []uint64 {
	return follow.Unpromised(oldLines(s), s.Promised)
}
