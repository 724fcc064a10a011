package admincmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"gopherwood/internal/cluster/clustercmd"
	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/admission"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/replica/admin"
)

// members returns the whole ensemble, or a part of it and an error.
func members(ctx context.Context, c *clustercmd.Client) ([]*admin.Client, error) {
	return c.Members(ctx, clustercmd.Service{PrepareLookup: prepareLookup})
}

// ask is admin.Client.Ask with an explanation for a route that is missing.
func ask(ctx context.Context, m *admin.Client, method, path string, query url.Values, answer any) error {
	err := m.Ask(ctx, method, path, query, answer)
	e, ok := errors.AsType[*admin.Error](err)
	if ok && (e.Status == http.StatusNotFound || e.Status == http.StatusMethodNotAllowed) {
		return fmt.Errorf("this is not the admin port of a Gopherwood server that has %s; it may need an upgrade", path)
	}
	return err
}

// askAll sends the same request to some members.
func askAll[T any](ctx context.Context, to []*admin.Client, method, path string, query url.Values) ([]T, error) {
	return clustercmd.AskAll(to, func(m *admin.Client, v *T) error { return ask(ctx, m, method, path, query, v) })
}

// selection are the flags that name clients.
type selection struct{ user, address string }

func (s *selection) flags(cmd *cobra.Command) {
	cmd.Flags().Var(cliutil.Filter(&s.user), "user", "a user, as NAME, or as digest:NAME, sasl:NAME or x509:SUBJECT")
	cmd.Flags().Var(cliutil.Filter(&s.address), "address", "a client's IP address, or a network such as 192.0.2.0/24")
}

// query is empty if no flag was given.
func (s *selection) query() (url.Values, error) {
	text := s.user
	switch scheme, _, hasScheme := strings.Cut(s.user, ":"); {
	case s.user != "" && s.address != "":
		return nil, cliutil.Usagef("--user and --address exclude each other")
	case s.address != "":
		text = "ip:" + s.address
	case s.user == "":
		return nil, nil
	case !hasScheme || !slices.Contains(admission.UserSchemes, scheme):
		text = "user:" + s.user
	}
	who, err := admission.ParseSelector(text)
	if err != nil {
		return nil, cliutil.UsageError{Err: err}
	}
	return url.Values{"who": {string(who)}}, nil
}

func listSessions(ctx context.Context, from []*admin.Client, query url.Values) ([]adminserver.Session, error) {
	lists, err := askAll[[]adminserver.Session](ctx, from, http.MethodGet, adminserver.SessionsPath, query)
	return append([]adminserver.Session{}, slices.Concat(lists...)...), err
}

func writeSessions(w io.Writer, all []adminserver.Session) {
	t := cliutil.NewTable(w, "SESSION\tSERVER\tCLIENT\tREQUESTS\tWATCHES\tUSERS")
	for _, s := range all {
		users := cliutil.OrDash(cliutil.Escaped(strings.Join(s.Users, ",")))
		if s.Users == nil {
			users = "(needs an operator's --auth)"
		} else if s.OldPassword {
			users += " (old password)"
		}
		fmt.Fprintf(t, "%s\t%d\t%s\t%d\t%d\t%s\n", s.ID, s.Server, s.Client, s.Requests, s.Watches, users)
	}
	t.Flush()
}

func newSessionsCmd() *cobra.Command {
	c, who, old := &clustercmd.Client{}, selection{}, false
	cmd := c.Command("sessions", "List the connected sessions of all servers, with their users",
		`A SASL login is marked if its user has another password now. For a digest password, pass the whole identity, as in
--user digest:NAME:HASH. The command fails if it misses a server, after it has listed the others.`, cobra.NoArgs,
		func(ctx context.Context, cmd *cobra.Command, _ []string) error {
			query, err := who.query()
			if err != nil {
				return err
			}
			reached, unreached := members(ctx, c)
			all, failed := listSessions(ctx, reached, query)
			if old && slices.ContainsFunc(all, func(s adminserver.Session) bool { return s.Users == nil }) {
				return &cliutil.CodeError{Code: cliutil.ExitNoAuth, Err: errors.New("--old-password needs an operator's --auth")}
			}
			all = slices.DeleteFunc(all, func(s adminserver.Session) bool { return old && !s.OldPassword })
			if len(reached) > 0 {
				err = cliutil.EmitText(cmd.OutOrStdout(), c.JSON(), all, func(w io.Writer) { writeSessions(w, all) })
			}
			return errors.Join(err, unreached, failed)
		})
	who.flags(cmd)
	cmd.Flags().BoolVar(&old, "old-password", false, "list only the SASL logins with an old password")
	return cmd
}

const blockHelp = `All servers close the connections of these clients, end their sessions, and refuse them until
"cluster unblock". Their ephemeral znodes are deleted and their locks pass on at once, as with "cluster end-session". A
blocked user's login fails. Without --user and --address, the command lists the blocks.`

// blockReport is what block and unblock print.
type blockReport struct {
	Blocks   []admission.Selector  `json:"blocks"`             // afterwards, or before a dry run
	Sessions []adminserver.Session `json:"sessions,omitempty"` // that were connected
	DryRun   bool                  `json:"dry_run,omitempty"`
}

// newBlockCmd makes block, whose method is POST, or unblock.
func newBlockCmd(method, use, short, long string) *cobra.Command {
	c, who, r := &clustercmd.Client{}, selection{}, blockReport{}
	cmd := c.Command(use, short, long, cobra.NoArgs, func(ctx context.Context, cmd *cobra.Command, _ []string) error {
		query, err := who.query()
		if err != nil || query == nil && method == http.MethodDelete {
			return cmp.Or(err, cliutil.Usagef("name the block with --user or --address"))
		}
		reached, unreached := members(ctx, c)
		if query != nil && method == http.MethodPost {
			r.Sessions, err = listSessions(ctx, reached, query)
		}
		if failed := r.change(ctx, reached, method, query); failed != nil || len(reached) == 0 {
			return cmp.Or(failed, unreached)
		}
		if missed := errors.Join(unreached, err); missed != nil && query != nil {
			fmt.Fprintln(cmd.ErrOrStderr(), "Warning: some servers were not asked for their sessions:", cliutil.Explain(missed))
		}
		return cliutil.EmitText(cmd.OutOrStdout(), c.JSON(), r, func(w io.Writer) { r.write(w, method, query.Get("who")) })
	})
	who.flags(cmd)
	cliutil.DryRunVar(cmd.Flags(), &r.DryRun, "show what would happen")
	return cmd
}

// change has the first member that can do so list the blocks and change one. It then waits for the sessions to go.
func (r *blockReport) change(ctx context.Context, reached []*admin.Client, method string, query url.Values) error {
	var err error
	for _, m := range reached {
		if err = ask(ctx, m, http.MethodGet, adminserver.BlocksPath, nil, &r.Blocks); err != nil {
			continue
		}
		if who := admission.Selector(query.Get("who")); method == http.MethodDelete && !slices.Contains(r.Blocks, who) {
			err = fmt.Errorf("%q is not blocked; the blocks are %q", who, r.Blocks)
			return &cliutil.CodeError{Code: cliutil.ExitNoNode, Err: err}
		}
		if query == nil || r.DryRun {
			return nil
		}
		err = m.Ask(ctx, method, adminserver.BlocksPath, query, &r.Blocks)
		break
	}
	for left := r.Sessions; err == nil && len(left) > 0; left, _ = listSessions(ctx, reached, query) {
		if !concurrent.Sleep(ctx, blockPoll) {
			return fmt.Errorf("the block is set, but server %d still has such a session", left[0].Server)
		}
	}
	return err
}

func (r *blockReport) write(w io.Writer, method, who string) {
	verb := map[string]string{http.MethodPost: "block", http.MethodDelete: "unblock"}[method]
	switch {
	case who == "":
		for _, s := range r.Blocks {
			fmt.Fprintln(w, cliutil.Escaped(string(s)))
		}
	case r.DryRun:
		defer fmt.Fprintln(w, cliutil.DryRunNote)
		fmt.Fprintln(w, "would", verb, cliutil.Escaped(who))
	default:
		fmt.Fprintln(w, verb+"ed", cliutil.Escaped(who))
	}
	if who != "" && method == http.MethodPost {
		fmt.Fprintf(w, "Connected sessions that this ends: %d. \"gopherwood cluster unblock\" admits new ones.\n",
			len(r.Sessions))
	}
	if len(r.Sessions) > 0 {
		writeSessions(w, r.Sessions)
	}
}

func newLogLevelCmd() *cobra.Command {
	c := &clustercmd.Client{}
	return c.Command("log-level [debug|info|warn|error]", "Show or change the log level of the servers in --admin",
		"The level lasts until the server restarts.", cobra.MaximumNArgs(1),
		func(ctx context.Context, cmd *cobra.Command, args []string) error {
			listed, err := c.Clients()
			if err == nil && len(args) > 0 && !slices.Contains([]string{"debug", "info", "warn", "error"}, args[0]) {
				err = cliutil.Usagef("%q is not a log level; give debug, info, warn or error", args[0])
			}
			if err != nil {
				return err
			}
			query := url.Values{"level": args}
			all, err := askAll[adminserver.LogLevel](ctx, listed, http.MethodPost, adminserver.LogLevelPath, query)
			return errors.Join(err, cliutil.EmitText(cmd.OutOrStdout(), c.JSON(), all, func(w io.Writer) {
				for _, l := range all {
					fmt.Fprintf(w, "server %d: %s\n", l.Server, l.Level)
				}
			}))
		})
}
