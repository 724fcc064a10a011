package cluster

import (
	"context"

	"gopherwood/internal/ops/adminserver"
	"gopherwood/internal/state/tree"
)

// examineSequences checks the sequence counters of the leader, or else of the first member that reports them.
func examineSequences(ctx context.Context, report *checkup) {
	var all []tree.Sequence
	askOne(ctx, report, adminserver.SequencesPath, "its sequence counters", &all)
	report.Sequences(all)
}
