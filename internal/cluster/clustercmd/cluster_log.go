package clustercmd

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/internal/platform/cliutil"
	numbers "gopherwood/internal/platform/member"
	"gopherwood/replica"
)

// maxShownBytes bounds a command's bytes in a line.
const maxShownBytes = 60

const logDumpHelp = `Reads from the first member in --admin, or from the --data-dir of a server, which need not run.
Prints each entry followed by its commands; --command prints one of them in full. Entries before the last
snapshot may have been compacted. The output can contain secrets.`

// logReader returns up to count entries from an index on.
type logReader func(from uint64, count int) (*replica.Log, error)

func (c *Client) logDump() *cobra.Command {
	var from uint64
	var count int
	var dir string
	var ids []replica.CommandID
	cmd := c.Command("dump", "Print entries of a member's Raft log", logDumpHelp, cobra.NoArgs,
		func(ctx context.Context, cmd *cobra.Command, _ []string) error {
			flags := cmd.Flags()
			switch {
			case count < 1 || count > replica.MaxLogEntries:
				return cliutil.Usagef("-n must be from 1 to %d", replica.MaxLogEntries)
			case len(ids) > 1 || (len(ids) == 1 && (flags.Changed("from") || flags.Changed("count"))):
				return cliutil.Usagef("--command takes one ID, and neither --from nor -n")
			case dir != "" && flags.Changed("admin"):
				return cliutil.Usagef("give either --data-dir or --admin")
			}
			read, err := c.logReader(ctx, dir)
			var part *replica.Log
			shown := maxShownBytes
			switch {
			case err != nil:
			case len(ids) == 1:
				part, err = read.Command(ids[0])
				shown = replica.MaxCommandBytes
			case flags.Changed("from"):
				part, err = read(from, count)
			default:
				part, err = read.end(count)
			}
			if err != nil {
				return err
			}
			return c.print(cmd, part, logText(part, shown))
		})
	cmd.Flags().Uint64Var(&from, "from", 0, "index of the first entry (default: show the end of the log)")
	cmd.Flags().IntVarP(&count, "count", "n", 20, "number of entries")
	cmd.Flags().StringVar(&dir, "data-dir", "", "read this data directory instead of asking a member")
	cmd.Flags().Var(commandIDs(&ids), "command", "print only the command with this ID")
	return cmd
}

func (c *Client) logReader(ctx context.Context, dir string) (logReader, error) {
	if dir != "" {
		return func(from uint64, count int) (*replica.Log, error) {
			part, err := replica.ReadLog(dir, from, count)
			return &part, err
		}, nil
	}
	clients, err := c.Clients()
	return func(from uint64, count int) (*replica.Log, error) { return clients[0].Log(ctx, from, count) }, err
}

// end returns the last entries.
func (read logReader) end(count int) (*replica.Log, error) {
	bounds, err := read(math.MaxUint64, 1)
	if err != nil {
		return nil, err
	}
	return read(bounds.Last-min(bounds.Last, uint64(count)-1), count)
}

// command returns an entry with only that command.
func (read logReader) Command(id replica.CommandID) (*replica.Log, error) {
	part, err := read(id.Index, 1)
	if err != nil {
		return nil, err
	}
	for i := range part.Entries {
		e := &part.Entries[i]
		e.Commands = slices.DeleteFunc(e.Commands, func(c replica.LogCommand) bool { return c.ID != id })
		if len(e.Commands) > 0 {
			return part, nil
		}
	}
	return nil, fmt.Errorf("this log has the entries from %d to %d, but no command %v; "+
		"check the ID, or try another member", part.First, part.Last, id)
}

func logText(part *replica.Log, maxBytes int) string {
	var b strings.Builder
	for _, e := range part.Entries {
		what := e.Members
		if e.TimeMs != 0 {
			what = time.UnixMilli(e.TimeMs).UTC().Format("2006-01-02 15:04:05.000")
		}
		if e.Uncommitted {
			what += "  (not known to be committed)"
		}
		fmt.Fprintf(&b, "%d  term %d  %s  %d bytes  %s\n", e.Index, e.Term, e.Kind, e.Bytes, what)
		for _, cmd := range e.Commands {
			shown, more := cmd.Data, ""
			if len(shown) > maxBytes {
				shown, more = shown[:maxBytes], " …"
			}
			fmt.Fprintf(&b, "    server %d, number %d: %q%s (%d bytes), ID %v\n",
				numbers.ID(cmd.Origin).Number(), cmd.Number, shown, more, len(cmd.Data), cmd.ID)
		}
	}
	return b.String() + fmt.Sprintf("the log has the entries from %d to %d\n", part.First, part.Last)
}
