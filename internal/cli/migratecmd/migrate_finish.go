package migratecmd

import (
	"context"
	"io"

	"github.com/spf13/cobra"

	"gopherwood/internal/cli/cluster"
)

func newFinishCmd() *cobra.Command {
	m := &cluster.MigrationClient{}
	return m.Command("finish", "Let ZooKeeper's servers follow no more, and end the move",
		`ZooKeeper's servers that follow this ensemble are let go: they serve nobody from then on, and can be stopped. The way back is by files
then. Bring all clients here before.`, cobra.NoArgs,
		func(ctx context.Context, cmd *cobra.Command, _ []string) error {
			s, err := m.OnLeader(ctx, "/finish", nil)
			if err != nil {
				return err
			}
			return m.Emit(cmd, s, func(w io.Writer) error { return writeMigration(w, s) })
		})
}
