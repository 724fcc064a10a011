package clustercmd

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/internal/cluster/doctor"
	"gopherwood/internal/cluster/machine"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/concurrent"
	numbers "gopherwood/internal/platform/member"
	"gopherwood/replica/admin"
)

// The commands that show and change the members and their roles.

func serverArg(text string) (uint16, error) {
	id, ok := numbers.ParseNumber(text)
	if !ok {
		return 0, cliutil.Usagef("invalid server ID %q; use 0 to %d", text, numbers.MaxNumber)
	}
	return numbers.Inside(id), nil
}

func (c *Client) members() *cobra.Command {
	return c.Command("members", "List the members with their roles, replication lag and versions",
		"Only the leader knows the lag; include it in --admin. VERSION is the highest one of the service's\n"+
			"commands that a member supports, or 0 if it does not say.", cobra.NoArgs,
		func(ctx context.Context, cmd *cobra.Command, _ []string) error {
			a, _, err := c.askBest(ctx)
			if err != nil {
				return err
			}
			return c.print(cmd, a.Status, membersText(a.Status))
		})
}

func membersText(s *admin.Status) string {
	if s.Forming != "" {
		return fmt.Sprintf("server %d is bootstrapping: %s\n", numbers.Number(s.Server), s.Forming)
	}
	var b strings.Builder
	t := cliutil.NewTable(&b, "SERVER\tKIND\tROLE\tSTATE\tLAG\tADDRESS\tVERSION\tPRIORITY\tNAME")
	for _, m := range s.Members {
		role, state, lag := "follower", "away", "-"
		switch {
		case m.Server == s.Leader:
			role = "leader"
		case m.Kind != "voter":
			role = "learner"
		}
		if m.Connected || m.Active {
			state = "connected"
		}
		if s.Leads {
			lag = strconv.FormatUint(s.Last-min(s.Last, m.Match), 10)
		}
		version := "-"
		if m.Announced {
			version = strconv.FormatUint(m.Version, 10)
		}
		fmt.Fprintf(t, "%d\t%s\t%s\t%s\t%s\t%s\t%s\t%d\t%s\n", numbers.Number(m.Server), m.Kind, role, state, lag,
			cliutil.OrDash(m.PeerAddr), version, m.Priority, cliutil.OrDash(cliutil.Escaped(m.Name)))
	}
	t.Flush() // into a Builder, which never fails
	fmt.Fprintf(&b, "as server %d sees it: term %d, applied %d of %d, snapshot at %d, %s (%s)\n",
		numbers.Number(s.Server), s.Term, s.Applied, max(s.Last, s.Commit), s.Snapshot, s.Phase, machine.Title(s.Machine))
	return b.String()
}

// changed prints the members after a change.
func (c *Client) changed(cmd *cobra.Command, s *admin.Status, err error) error {
	if err != nil {
		return err
	}
	return c.print(cmd, s, membersText(s))
}

func (c *Client) add() *cobra.Command {
	observer := false
	cmd := c.Command("add ID", "Add a server as a voter or an observer",
		"Start the server first, with an empty data directory and the current members in its server list. It replicates as a learner until it is added.", cobra.ExactArgs(1),
		func(ctx context.Context, cmd *cobra.Command, args []string) error {
			return c.addServer(ctx, cmd, args[0], observer)
		})
	cmd.Flags().BoolVar(&observer, "observer", false, "add it as a non-voting observer")
	c.waitFlag(cmd)
	return cmd
}

func (c *Client) promote() *cobra.Command {
	cmd := c.Command("promote ID", "Promote an observer or a learner to voter", "The server must be connected and caught up.", cobra.ExactArgs(1),
		func(ctx context.Context, cmd *cobra.Command, args []string) error {
			return c.addServer(ctx, cmd, args[0], false)
		})
	c.waitFlag(cmd)
	return cmd
}

func (c *Client) waitFlag(cmd *cobra.Command) {
	cliutil.DurationVar(cmd.Flags(), &c.wait, "wait", addWait, "how long to wait for the server to catch up")
	cliutil.AtLeast(cmd.Flags(), "wait", time.Duration(0))
}

func (c *Client) addServer(ctx context.Context, cmd *cobra.Command, arg string, observer bool) error {
	id, err := serverArg(arg)
	if err != nil {
		return err
	}
	late := time.Now().Add(c.wait)
	for {
		s, err := OnLeader(ctx, c, func(ctx context.Context, cl *admin.Client) (*admin.Status, error) { return cl.Add(ctx, id, observer) })
		if e, refused := errors.AsType[*admin.Error](err); !refused || e.Status != http.StatusConflict {
			return c.changed(cmd, s, err)
		}
		if time.Now().After(late) {
			return fmt.Errorf("%w; on slow disks or links, raise --wait and --timeout", err)
		}
		// It may be about to catch up, or another change about to be over.
		if !concurrent.Sleep(ctx, 100*time.Millisecond) {
			return err
		}
	}
}

func (c *Client) transfer() *cobra.Command {
	return c.Command("transfer [ID]", "Transfer leadership to another voter", "Without ID, the most up-to-date voter becomes the leader.", cobra.MaximumNArgs(1),
		func(ctx context.Context, cmd *cobra.Command, args []string) error {
			to := uint16(0)
			if len(args) > 0 {
				var err error
				if to, err = serverArg(args[0]); err != nil {
					return err
				}
			}
			s, err := c.transferTo(ctx, to)
			return c.changed(cmd, s, err)
		})
}

func (c *Client) remove() *cobra.Command {
	cmd := c.Command("remove ID", "Remove a server from the ensemble",
		"A removed server that is still running keeps replicating as a learner; stop it.", cobra.ExactArgs(1),
		func(ctx context.Context, cmd *cobra.Command, args []string) error {
			id, err := serverArg(args[0])
			if err != nil {
				return err
			}
			if c.dryRun {
				return c.previewRemoval(ctx, cmd, id)
			}
			s, err := OnLeader(ctx, c, func(ctx context.Context, cl *admin.Client) (*admin.Status, error) {
				return cl.Remove(ctx, id)
			})
			return c.changed(cmd, s, err)
		})
	cliutil.DryRunVar(cmd.Flags(), &c.dryRun, "show the voters that would remain")
	return cmd
}

func (c *Client) previewRemoval(ctx context.Context, cmd *cobra.Command, id uint16) error {
	r, err := OnLeader(ctx, c, func(ctx context.Context, cl *admin.Client) (*doctor.Removal, error) {
		if err := cl.Authorize(ctx); err != nil {
			return nil, err
		}
		status, err := cl.Status(ctx)
		if err != nil {
			return nil, err
		}
		return doctor.PredictRemoval(status, id)
	})
	if err != nil {
		return err
	}
	return c.print(cmd, r, fmt.Sprintf(
		"would remove server %d (%s); voters %d would remain, with %d running and a quorum of %d\n%s\n",
		r.Server, r.Kind, r.Voters, r.Running, r.Quorum, cliutil.DryRunNote))
}

// transferTo transfers leadership to a server, or to any if it is 0.
func (c *Client) transferTo(ctx context.Context, to uint16) (*admin.Status, error) {
	var leader *admin.Client
	s, err := OnLeader(ctx, c, func(ctx context.Context, cl *admin.Client) (*admin.Status, error) {
		if s, err := cl.Status(ctx); err == nil && s.Leads {
			if leader = cl; s.Server == to {
				return s, nil
			}
		}
		return cl.Transfer(ctx, to)
	})
	if leader == nil { // no transfer has begun
		return s, err
	}
	advice := "retry with a longer --timeout"
	if e, ok := errors.AsType[*admin.Error](err); ok && e.Text == context.DeadlineExceeded.Error() {
		advice = "retry; a longer --timeout does not help, because the leader stopped waiting first"
	} else if !errors.Is(err, context.DeadlineExceeded) {
		return s, err
	}
	what := "leadership transfer"
	if to != 0 {
		what += fmt.Sprintf(" to server %d", numbers.Number(to))
	}
	return nil, &cliutil.CodeError{Code: cliutil.ExitCode(err), Err: fmt.Errorf(
		`%s timed out%s; run "gopherwood cluster doctor" to find a slow disk or link, and %s`, what, measurements(ctx, leader, to), advice)}
}

// measurements returns, in parentheses, what the leader has measured of the server, or of all other voters if it is 0. It asks
// after ctx has expired, because a stalled sync shows only once it has lasted.
func measurements(ctx context.Context, leader *admin.Client, to uint16) string {
	ctx, stop := untilSignalOr(context.WithoutCancel(ctx), cliutil.WordTimeout)
	defer stop()
	s, err := leader.Status(ctx)
	if err != nil {
		return ""
	}
	var servers []string
	for _, m := range s.Members {
		if isTarget := m.Server == to || to == 0 && m.Kind == "voter" && m.Server != s.Server; !isTarget {
			continue
		}
		var known []string
		add := func(name string, seconds float64) {
			if d := time.Duration(seconds * float64(time.Second)).Round(time.Millisecond); d > 0 {
				known = append(known, fmt.Sprintf("%s %v", name, d))
			}
		}
		add("disk latency", m.DiskSeconds)
		add("round trip", m.RoundTripSeconds)
		if len(known) > 0 {
			servers = append(servers, fmt.Sprintf("server %d has %s", numbers.Number(m.Server), strings.Join(known, " and ")))
		}
	}
	if len(servers) == 0 {
		return ""
	}
	return " (" + strings.Join(servers, ", ") + ")"
}
