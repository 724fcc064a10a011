package shell

import (
	"cmp"
	"context"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/history/change"
	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/cli/flags"
	"gopherwood/internal/coord/cli/historyview"
	"gopherwood/internal/coord/history/archive"
	"gopherwood/internal/coord/history/historywire"
	"gopherwood/internal/platform/cliutil"
)

func newHistoryCmd() *cobra.Command {
	h := &historyShell{Shell: &Shell{}}
	var since, after *change.Moment
	var recursive, follow, cursors bool
	cmd := h.command("history PATH", "Show who changed or deleted a znode, and when",
		`Lists the changes oldest first; the znode need not exist. After a deletion it prints the undo command that reverses
it. Values need READ and authors need ADMIN, both then and now.

--follow then waits for more. It prints each change once and in order, also across a failover, and with --json one
transaction per line. To resume, pass the last zxid to --after. With --cursors that zxid stays recent on a quiet subtree.

`+momentHelp, cobra.ExactArgs(1), func(cmd *cobra.Command, args []string) error {
			q := historyview.Query{Path: args[0], Recursive: recursive, After: since}
			if cursors {
				q.Heartbeat = cursorInterval
			}
			switch {
			case cursors && !(follow && h.json):
				return cliutil.Usagef("--cursors needs --follow and --json")
			case h.stale && follow:
				return cliutil.Usagef("--allow-stale and --follow exclude each other")
			case after == nil:
			case since != nil:
				return cliutil.Usagef("--since and --after exclude each other")
			case after.IsTime:
				return cliutil.Usagef("--after takes a zxid; use --since for a time")
			default:
				q.After = after
			}
			return h.withPath(cmd, q.Path, func(ctx context.Context, v *historyview.View) error {
				if follow {
					return v.Follow(ctx, q)
				}
				return v.List(ctx, q)
			})
		})
	f := cmd.Flags()
	f.BoolVarP(&recursive, "recursive", "R", false, "include all descendants")
	f.Var(flags.Point(&since), "since", "show only changes after this time (default: all that is available)")
	f.Var(flags.Point(&after), "after", "show only changes after this zxid")
	f.BoolVarP(&follow, "follow", "f", false, "keep printing changes until Ctrl-C")
	f.BoolVar(&cursors, "cursors", false, "with --follow --json, also print the position as a transaction without changes while only other znodes change")
	f.BoolVar(&h.stale, "allow-stale", false, "work without a quorum, from the servers in --admin; the latest changes may be missing")
	cmd.AddCommand(newHistoryStatusCmd(), newHistoryPurgeCmd())
	return cmd
}

func newHistoryStatusCmd() *cobra.Command {
	h := &historyShell{Shell: &Shell{}, thorough: true}
	return h.command("status", "Show how much history each server has",
		"A server with several lines has gaps between them. Commands take what one server lacks from another.",
		cobra.NoArgs, func(cmd *cobra.Command, _ []string) error {
			return h.with(cmd, func(ctx context.Context, v *historyview.View) error { return v.Status(ctx) })
		})
}

func newHistoryPurgeCmd() *cobra.Command {
	h := &historyShell{Shell: &Shell{}, thorough: true}
	var before *change.Moment
	cmd := h.command("purge --before TIME", "Delete old history on all servers",
		`Deletes the history of the whole tree before a time, such as now, 7d or "2026-01-02 14:30". It needs the same right as
"cluster add", and fails if it misses a server. The Raft log and snapshots keep their values until "cluster snapshot
--purge", and backups and archives until you delete them.`,
		cobra.NoArgs, func(cmd *cobra.Command, _ []string) error {
			if before == nil || !before.IsTime {
				return cliutil.Usagef("purge needs --before with a time, such as 7d or now, and takes no zxid")
			}
			if time.Until(before.Time) > historywire.ClockSlack {
				return cliutil.Usagef("nothing was purged: --before is in the future; use now for all history")
			}
			return h.with(cmd, func(ctx context.Context, v *historyview.View) error {
				return v.Purge(ctx, *before, h.dryRun)
			})
		})
	cmd.Flags().Var(flags.Point(&before), "before", "delete the history before this time")
	cliutil.DryRunVar(cmd.Flags(), &h.dryRun, "show the time and the servers")
	return cmd
}

func newDiffCmd() *cobra.Command {
	h := &historyShell{Shell: &Shell{}}
	var from, to *change.Moment
	cmd := h.command("diff PATH --from POINT", "Show how a subtree differs between two points in history",
		"Lists the znodes that were created, deleted or changed, with a unified diff of each value.\n\n"+momentHelp,
		cobra.ExactArgs(1), func(cmd *cobra.Command, args []string) error {
			if from == nil {
				return cliutil.Usagef("diff needs --from with a zxid or a time, such as 10m")
			}
			return h.withPath(cmd, args[0], func(ctx context.Context, v *historyview.View) error {
				return v.Diff(ctx, args[0], *from, to)
			})
		})
	cmd.Flags().Var(flags.Point(&from), "from", "the earlier zxid or time")
	cmd.Flags().Var(flags.Point(&to), "to", "the later zxid or time (default: now)")
	return cmd
}

const undoHelp = `Without --apply it only prints the plan. It recreates deleted znodes with their data, ACLs, versions and sequence
counters. Existing znodes stay as they are unless you add --overwrite. Ephemeral znodes never return.

An undo consists of ordinary transactions: sessions continue, watches fire, and ACLs and quotas apply. It is not
atomic. With --apply it fails if anything could not be restored, as when a client has created another znode at the same
path. --into then restores those znodes elsewhere.

An earlier ACL may admit a revoked password, and an old value may return under a more open ACL. The plan lists such
steps, and --apply then changes nothing without --widen-access.

Each run makes a new plan. To apply the plan that you have reviewed, or to finish an interrupted undo, use the command
that it prints: that has a zxid for --to, and --through, which protects later changes.

--plain uses ordinary writes, which also work during a migration.`

// undoFlags are those that undo and subtree import have in common.
type undoFlags struct {
	historyview.Undo
	through *change.Moment
}

func (u *undoFlags) flags(cmd *cobra.Command, h *historyShell) {
	f := cmd.Flags()
	f.Var(flags.Point(&u.through), "through", "leave znodes alone that changed after this zxid, at which the plan was made")
	f.BoolVar(&u.Overwrite, "overwrite", false, "also revert existing znodes, and delete those created since")
	f.BoolVar(&u.Plain, "plain", false, "use only ZooKeeper's operations, which cannot restore sequence counters and versions")
	f.BoolVar(&u.WidenAccess, "widen-access", false, "consent to the steps that the plan shows as widening access")
	f.BoolVar(&u.Apply, "apply", false, "carry out the plan")
	cliutil.DryRunVar(f, &h.dryRun, "print the plan even with --apply")
}

// complete sets the fields that follow from the flags.
func (u *undoFlags) complete(h *historyShell, path string) error {
	u.Path, u.Apply = path, u.Apply && !h.dryRun
	if m := u.through; m != nil {
		if u.Through = m.Zxid; m.IsTime || m.Zxid == 0 {
			return cliutil.Usagef("--through needs the zxid that a plan has printed")
		}
	}
	return checkPath(path)
}

func newUndoCmd() *cobra.Command {
	h := &historyShell{Shell: &Shell{}, needsSession: true}
	var u undoFlags
	var to *change.Moment
	var session string
	cmd := h.command("undo PATH --to POINT", "Return a subtree to an earlier state", undoHelp+"\n\n"+momentHelp,
		cobra.ExactArgs(1), func(cmd *cobra.Command, args []string) (err error) {
			if to == nil {
				return cliutil.Usagef(`undo needs --to with a zxid or a time; "gopherwood history PATH" prints the command for a deletion`)
			}
			u.To = *to
			if u.Session, err = adminserver.ParseSessionID(session); session != "" && err != nil {
				return cliutil.Usagef("--session %w", err)
			}
			if err := cmp.Or(u.complete(h, args[0]), checkPath(cmp.Or(u.Into, "/"))); err != nil {
				return err
			}
			if u.Archive != "" {
				if h.archive, err = archive.OpenSource(u.Archive); err != nil {
					return cliutil.Usagef("--archive: %w", err)
				}
			}
			return h.with(cmd, func(ctx context.Context, v *historyview.View) error { return v.Undo(ctx, u.Undo) })
		})
	f := cmd.Flags()
	f.Var(flags.Point(&to), "to", "the zxid or time to return to")
	f.Var(cliutil.Filter(&session), "session", "undo only what the session with this ID did")
	f.StringVar(&u.Into, "into", "", "restore the znodes that can't be put back in place below this new `path`")
	f.StringVar(&u.Archive, "archive", "", `directory of "cluster archive", for history that the servers no longer have`)
	u.flags(cmd, h)
	return cmd
}
