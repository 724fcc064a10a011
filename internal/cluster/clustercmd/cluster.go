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
	"strings"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/internal/cluster/doctor"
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
	cmd.AddCommand(newRestoreCmd(described), newRecoverCmd(described), newMoveLogCmd(), newSetAsideCmd())
	cmd.AddCommand(c.doctor(), c.checkRestart(), log)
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
	return emit(cmd.OutOrStdout(), c.json, cliutil.MarkDryRun(v, c.dryRun), text)
}

func emit(w io.Writer, asJSON bool, v any, text string) error {
	return cliutil.EmitText(w, asJSON, v, func(w io.Writer) { fmt.Fprint(w, text) })
}
