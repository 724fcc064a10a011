package health

import (
	"fmt"

	"gopherwood/internal/cluster/doctor"
	"gopherwood/internal/coord/state/tree"
)

// resetSequence is the remedy for a sequence counter that is running out.
const resetSequence = "move the application to a new parent znode, or stop it and delete and recreate this one, which restarts " +
	"the counter at 0; deleting only the children does not"

// checkSequences reports the counters that are high or exhausted. An empty path is one that the reader may not see.
func checkSequences(r *doctor.Report, _ *doctor.Member, all []tree.Sequence) {
	for _, seq := range all {
		node := "a znode that you are not authorized to see"
		if seq.Path != "" {
			node = fmt.Sprintf("%q", seq.Path)
		}
		switch {
		case seq.IsExhausted():
			r.Add("error", 0, resetSequence, "the sequence counter of %s is exhausted: sequential creates under it fail", node)
		case seq.IsHigh():
			r.Add("warning", 0, resetSequence, "the sequence counter of %s is at %d%%: after %d more creates under it, sequential ones fail",
				node, seq.Used*100/tree.SequenceLimit, tree.SequenceLimit-seq.Used)
		}
	}
}
