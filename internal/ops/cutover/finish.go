package cutover

import (
	"context"

	"gopherwood/internal/ops/adminserver"
)

// FinishOptions say how to end a migration.
type FinishOptions struct {
	Force  bool // even if that disconnects clients, or an old server leads
	DryRun bool
}

// Finish releases the standby servers, and returns the ensemble's status then. A dry run returns no status.
func (m *Migration) Finish(ctx context.Context, o FinishOptions) (*adminserver.Migration, error) {
	if o.DryRun {
		return nil, nil
	}
	return m.Ensemble.Step(ctx, "/finish", nil)
}
