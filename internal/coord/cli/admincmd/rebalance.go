package admincmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"gopherwood/internal/cluster/clustercmd"
	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/lists"
	"gopherwood/replica/admin"
)

const rebalanceHelp = `Each second, the fullest server closes a few connections, whose clients resume their sessions on
other servers. They see a brief disconnection, as in a restart. Sessions with ephemeral znodes move last, and local
sessions never.

All servers must be ready. The command stops if clients do not come back, or return to the same server because their
connect strings name no other. It can be interrupted and repeated.`

// rebalancing is one run of the command, and its report.
type rebalancing struct {
	Servers []string `json:"servers"`
	Before  []int    `json:"before"` // the connections of each
	After   []int    `json:"after"`
	Excess  int      `json:"excess"` // at the start
	Closed  int      `json:"closed"`
	DryRun  bool     `json:"dry_run,omitempty"`

	members []*admin.Client
	rate    int
}

func newRebalanceCmd() *cobra.Command {
	c, r := &clustercmd.Client{}, &rebalancing{}
	cmd := c.Command("rebalance", "Spread the clients' connections evenly over the servers", rebalanceHelp, cobra.NoArgs,
		func(ctx context.Context, cmd *cobra.Command, _ []string) (err error) {
			if r.members, err = members(ctx, c); err != nil {
				return err
			}
			if err = r.run(ctx); r.Before == nil {
				return err
			}
			return errors.Join(err, cliutil.EmitText(cmd.OutOrStdout(), c.JSON(), r, r.write))
		})
	cmd.Flags().IntVar(&r.rate, "rate", 10, "connections to close per second")
	cliutil.AtLeast(cmd.Flags(), "rate", 1)
	cliutil.DryRunVar(cmd.Flags(), &r.DryRun, "show the connections of each server")
	return cmd
}

// shed has each of some members close connections, and returns how many they had.
func shed(ctx context.Context, from []*admin.Client, count int) (had []int, err error) {
	query := url.Values{"count": {strconv.Itoa(count)}}
	all, err := askAll[adminserver.Shedding](ctx, from, http.MethodPost, adminserver.ShedPath, query)
	return lists.Map(all, func(s adminserver.Shedding) int { return s.Movable }), err
}

func (r *rebalancing) run(ctx context.Context) error {
	for waited := 0; ; {
		counts, err := shed(ctx, r.members, 0)
		if err != nil {
			return err
		}
		total, most := sum(counts), slices.Max(counts)
		share := (total + total/rebalanceSlack + len(counts) - 1) / len(counts)
		if r.After = counts; r.Before == nil {
			r.Before = counts
			for i, n := range counts {
				r.Servers, r.Excess = append(r.Servers, r.members[i].Addr), r.Excess+max(0, n-share)
			}
		}
		away := sum(r.Before) - total
		switch {
		case r.DryRun || most <= share && (away <= 0 || waited > 1):
			return nil
		case r.Closed > rebalanceTries*r.Excess+r.rate:
			return errors.New("stopped, because the clients return to the same server; check their connect strings")
		case waited == rebalancePatience:
			return fmt.Errorf("stopped, because %d clients have not come back", away)
		case most <= share || away > r.rate+total/rebalanceSlack:
			waited++
		default:
			fullest, count := slices.Index(counts, most), min(r.rate, most-share)
			if _, err := shed(ctx, r.members[fullest:fullest+1], count); err != nil {
				return err
			}
			r.Closed, waited = r.Closed+count, 0
		}
		if !concurrent.Sleep(ctx, rebalanceRound) {
			return fmt.Errorf("stopped before the end; repeat the command, perhaps with a higher --rate: %w", ctx.Err())
		}
	}
}

func sum(counts []int) (total int) {
	for _, n := range counts {
		total += n
	}
	return total
}

func (r *rebalancing) write(w io.Writer) {
	for i, server := range r.Servers {
		fmt.Fprintf(w, "%s: %d connections, now %d\n", server, r.Before[i], r.After[i])
	}
	if r.DryRun {
		fmt.Fprintf(w, "would move at least %d\n%s\n", r.Excess, cliutil.DryRunNote)
	} else {
		fmt.Fprintf(w, "closed %d\n", r.Closed)
	}
}
