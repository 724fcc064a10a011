package shell

import (
	"context"
	"fmt"
	"io"
	"os/signal"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"gopherwood/client"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/shellword"
	"gopherwood/zk"
)

func newDeleteAllCmd() *cobra.Command {
	s := &Shell{longRunning: true}
	cmd := s.command("deleteall PATH", "Delete a znode and its subtree",
		"Not atomic: other clients see partial deletion, and a failure or Ctrl-C leaves the rest in place; run it again to continue. "+
			"Refuses / and /zookeeper, and a subtree of which a part is unreadable.", cobra.ExactArgs(1),
		s.onPath(func(ctx context.Context, c *client.Client, root string, out io.Writer) error {
			if isReserved(root) {
				return cliutil.Usagef("deleteall %s: refused, because the service needs it; name another node", root)
			}
			if s.dryRun {
				n, err := rehearseDeleteAll(ctx, c, root, s.progress)
				if s.progress.Clear(); err != nil {
					return err
				}
				return s.wouldDo(out, map[string]any{"path": root, "deleted": n},
					"would delete %s and %d znodes below it", cliutil.Printable(root), n-1)
			}
			n, err := deleteUntilInterrupt(ctx, c, root, s.progress)
			if err != nil {
				return err
			}
			v := struct {
				Path    string `json:"path"`
				Deleted int64  `json:"deleted"`
			}{root, n}
			return s.emitf(out, v, "")
		}))
	cliutil.DryRunVar(cmd.Flags(), &s.dryRun, "count the znodes, check that you may delete them")
	cmd.Aliases = []string{"rmr"}
	return cmd
}

// isReserved reports whether the service itself needs a znode.
func isReserved(path string) bool {
	return path == zk.Root || strings.HasPrefix(path+"/", "/zookeeper/")
}

// deleteUntilInterrupt is DeleteAll whose error says how to get back what was deleted.
func deleteUntilInterrupt(ctx context.Context, c *client.Client, root string, progress *Progress) (int64, error) {
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGINT)
	defer stop()
	n, err := DeleteAll(ctx, c, root, 0, progress)
	remedy := "gopherwood history -R " + shellword.Quote(root) + " prints the command that restores them"
	switch {
	case err != nil && ctx.Err() != nil: // batches in flight may still be applied
		err = fmt.Errorf("interrupted; at least %d znodes were deleted, and %s", n, remedy)
		return n, &cliutil.CodeError{Code: ExitSignal + int(syscall.SIGINT), Err: err}
	case err != nil && n > 0:
		return n, fmt.Errorf("%w; %d znodes were deleted before that, and %s", err, n, remedy)
	}
	return n, err
}

// DeleteAll deletes a subtree. Like ZooKeeper's shell it deletes nothing unless it may read all of it, so it counts the
// nodes first. batchSize 0 is the default.
func DeleteAll(ctx context.Context, c *client.Client, root string, batchSize int, progress *Progress) (deleted int64, err error) {
	defer progress.Clear()
	total, err := countDeletable(ctx, c, root, progress)
	if err != nil {
		return 0, err
	}
	progress.verb, progress.total = "deleted", total
	return c.DeleteAll(ctx, root, client.DeleteAllOptions{BatchSize: batchSize, Progress: progress.Set})
}

// countDeletable counts the znodes of a subtree, and fails if some are unreadable.
func countDeletable(ctx context.Context, c *client.Client, root string, progress *Progress) (total int64, err error) {
	err = WalkReadable(ctx, c, root, client.WalkOptions{Depth: 1, Progress: progress.Set}, func(e client.Entry) error {
		total = e.Nodes // the root comes last
		return nil
	})
	if IsPartial(err) {
		err = fmt.Errorf("deleteall %s: some subtrees are unreadable: %w", root, err)
	}
	return total, err
}
