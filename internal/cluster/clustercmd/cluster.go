package clustercmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/internal/cluster/doctor"
	"gopherwood/internal/cluster/machine"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/concurrent"
	numbers "gopherwood/internal/platform/member"
	"gopherwood/replica/admin"
)

const (
	// clusterTimeout is for what may have to wait for an election, or for a snapshot.
	clusterTimeout = 30 * time.Second
	// firstStatusTimeout is how long the first member may take for its status. The others get cliutil.WordTimeout more.
	firstStatusTimeout = 10 * time.Second
	// addWait is for a server that was started a moment ago.
	addWait = 10 * time.Second
)

// Help ends the help of the commands.
const Help = `--admin lists the admin ports of one or more members: of Gopherwood, Ark, or any service that embeds package
replica and mounts its admin endpoint. Requests that need the leader are tried on each.

Exit codes: 0 success, 1 other failure, 2 usage error, 5 not authorized, 8 unreachable or timed out, 9 the
leader is not in --admin, 10 refused in the current state, 11 unhealthy (doctor, check-restart).`

// Client is the flags that all cluster commands have.
type Client struct {
	addrs   string
	auth    string
	json    bool
	dryRun  bool // only some commands have that flag
	Timeout time.Duration
	wait    time.Duration // add, promote: for the server to be up to date
	tls     cliutil.ClientTLS

	services services
}

// NewCommand returns the command cluster.
func NewCommand(described ...Service) *cobra.Command {
	c := &Client{services: described}
	cmd := &cobra.Command{
		Use:   "cluster",
		Short: "Manage membership, backups and recovery",
		Long:  "Manage the membership, backups and recovery of an ensemble.\n\n" + Help,
	}
	log := &cobra.Command{Use: "log", Short: "Inspect the Raft log"}
	log.AddCommand(c.logDump())
	cmd.AddCommand(c.members(), c.add(), c.promote(), c.remove(), c.transfer(), c.snapshot(), c.backup())
	cmd.AddCommand(newRestoreCmd(described), newRecoverCmd(described), newMoveLogCmd(), c.doctor(), c.checkRestart(), log)
	for _, s := range described {
		cmd.AddCommand(s.Commands...)
	}
	return cmd
}

// untilSignalOr returns a context that ends with an interrupt, or after the timeout.
func untilSignalOr(parent context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	ctx, stop := cliutil.Until(parent)
	ctx, cancel := context.WithTimeout(ctx, timeout)
	return ctx, func() { cancel(); stop() }
}

// Command makes a cluster command.
func (c *Client) Command(use, short, long string, args cobra.PositionalArgs, run func(ctx context.Context, cmd *cobra.Command, args []string) error) *cobra.Command {
	cmd := &cobra.Command{
		Use: use, Short: short, Long: strings.TrimSpace(short+".\n\n"+long) + "\n\n" + Help, Args: cliutil.UsageArgs(args),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := cliutil.CheckTimeout(c.Timeout); err != nil {
				return err
			}
			ctx, stop := untilSignalOr(cmd.Context(), c.Timeout)
			defer stop()
			return run(ctx, cmd, args)
		},
	}
	addr := cmp.Or(os.Getenv(cliutil.AdminVariable), cliutil.DefaultAdmin)
	f := cmd.Flags()
	f.StringVar(&c.addrs, "admin", addr, "admin addresses, as host:port,host:port or https://host:port; overrides "+cliutil.AdminVariable)
	f.StringVar(&c.auth, "auth", "", "credentials, as scheme:credentials (digest:user:password); overrides "+cliutil.AuthVariable+"; not needed by root or the server's user on the server's host")
	f.BoolVar(&c.json, "json", false, "print JSON")
	cliutil.DurationVar(f, &c.Timeout, "timeout", clusterTimeout, "timeout for the whole command")
	cliutil.GroupFlags(f, "Connection", "admin", "auth", "timeout")
	c.tls.Flags(f)
	return cmd
}

// Clients are those of --admin.
func (c *Client) Clients() ([]*admin.Client, error) {
	authorization, err := cliutil.AdminAuthorization(c.auth)
	if err != nil {
		return nil, err
	}
	config, err := c.tls.Config()
	if err != nil {
		return nil, err
	}
	by := cliutil.AdminClient(config)
	by.Transport.(*http.Transport).DisableKeepAlives = true
	addrs, err := cliutil.AdminList(strings.Split(c.addrs, ","))
	if err != nil {
		return nil, err
	}
	var all []*admin.Client
	for _, addr := range cliutil.AdminURLs(addrs, &c.tls, config, authorization) {
		all = append(all, &admin.Client{Addr: addr, Authorization: authorization, HTTP: by})
	}
	return all, nil
}

// Answer is a member that was asked for its status.
type Answer struct {
	Addr   string        `json:"admin"`
	Status *admin.Status `json:"status,omitempty"`
	Error  string        `json:"error,omitempty"`
	Client *admin.Client `json:"-"`
	err    error
	at     time.Time // of the answer
}

// askEach asks all members for their status, at the same time.
func (c *Client) askEach(ctx context.Context) ([]*Answer, error) {
	clients, err := c.Clients()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, firstStatusTimeout)
	defer cancel()
	ctx, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	return concurrent.Map(clients, func(cl *admin.Client) *Answer {
		a := askStatus(ctx, cl)
		if a.err == nil {
			time.AfterFunc(cliutil.WordTimeout, func() { giveUp(context.DeadlineExceeded) })
		}
		return a
	}), nil
}

func askStatus(ctx context.Context, cl *admin.Client) *Answer {
	a := &Answer{Addr: cl.Addr, Client: cl}
	if a.Status, a.err = cl.Status(ctx); a.err != nil {
		a.Status, a.Error = nil, cliutil.Explain(a.err)
	}
	a.at = time.Now()
	return a
}

// toDoctor is what a doctor has to know of them.
func toDoctor(all []*Answer) []doctor.Member {
	members := make([]doctor.Member, len(all))
	for i, a := range all {
		members[i] = doctor.Member{
			Addr: a.Addr, Status: a.Status, Problem: a.Error, Cause: doctor.CauseOf(a.err), At: a.at,
			Source: doctor.Remote{Client: a.Client},
		}
	}
	return members
}

// best is the one whose answer is the best, and the error if nobody has answered.
func best(all []*Answer) (a *Answer, err error) {
	if m := doctor.Best(toDoctor(all)); m != nil {
		return all[slices.IndexFunc(all, func(a *Answer) bool { return a.Status == m.Status })], nil
	}
	for _, a := range all {
		err = errors.Join(err, a.err)
	}
	return nil, err
}

// askBest is askEach, and also returns the leader's answer, or else that of any member.
func (c *Client) askBest(ctx context.Context) (a *Answer, all []*Answer, err error) {
	if all, err = c.askEach(ctx); err == nil {
		a, err = best(all)
	}
	return a, all, err
}

// OnLeader asks the members one after the other until one has done it, or refuses for another reason than that it does
// not lead.
func OnLeader[T any](ctx context.Context, c *Client, do func(ctx context.Context, cl *admin.Client) (*T, error)) (*T, error) {
	var refusal *admin.Error
	var failed error
	for round := 0; ; round++ {
		alive, err := c.Alive(ctx)
		if err != nil {
			return nil, err
		}
		for _, cl := range alive {
			s, err := do(ctx, cl)
			switch e, refused := errors.AsType[*admin.Error](err); {
			case err == nil:
				return s, nil
			case refused && e.NotLeader():
				refusal = e
			case refused:
				return nil, err
			default:
				failed = err
			}
		}
		switch {
		case refusal == nil:
			return nil, failed
		case refusal.Leader != 0 && round > 0: // it may have begun to lead after it was asked
			return nil, &admin.Error{Status: refusal.Status, Text: fmt.Sprintf("the leader, server %d, is not in --admin (%s); add its admin port", numbers.Number(refusal.Leader), c.addrs)}
		}
		if !concurrent.Sleep(ctx, 100*time.Millisecond) { // there is no leader at the moment
			return nil, refusal
		}
	}
}

// Alive is the members that answer, the leader first; all of them if none does. Nobody waits for a dead one.
func (c *Client) Alive(ctx context.Context) ([]*admin.Client, error) {
	all, err := c.askEach(ctx)
	if err != nil {
		return nil, err
	}
	var answer, silent []*admin.Client
	for _, a := range all {
		switch {
		case a.err != nil:
			silent = append(silent, a.Client)
		case a.Status.Leads:
			answer = slices.Insert(answer, 0, a.Client)
		default:
			answer = append(answer, a.Client)
		}
	}
	if len(answer) == 0 {
		return silent, nil
	}
	return answer, nil
}

// Emit prints JSON if asked to, or else text.
func (c *Client) Emit(cmd *cobra.Command, v any, text func(w io.Writer) error) error {
	return cliutil.Emit(cmd.OutOrStdout(), c.json, cliutil.MarkDryRun(v, c.dryRun), text)
}

// print is Emit for a text that is at hand.
func (c *Client) print(cmd *cobra.Command, v any, text string) error {
	return c.Emit(cmd, v, writing(text))
}

func writing(text string) func(io.Writer) error {
	return func(w io.Writer) error {
		_, err := io.WriteString(w, text)
		return err
	}
}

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
	t := tabwriter.NewWriter(&b, 0, 4, 2, ' ', 0)
	fmt.Fprintln(t, "SERVER\tKIND\tROLE\tSTATE\tLAG\tADDRESS\tVERSION\tPRIORITY\tNAME")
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
	fmt.Fprintf(&b, "as server %d sees it: term %d, applied %d of %d, snapshot at %d, %s (%s)\n", numbers.Number(s.Server), s.Term, s.Applied, max(s.Last, s.Commit), s.Snapshot, s.Phase, machine.Title(s.Machine))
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
