package cluster

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"gopherwood/internal/cli/cliutil"
	"gopherwood/internal/member"
	"gopherwood/internal/migration/migrate"
	"gopherwood/internal/ops/adminserver"
	"gopherwood/replica/admin"
)

// MigrationClient is the client of an ensemble's migration API.
type MigrationClient struct{ Client }

// Command is a cluster command that only Gopherwood servers support.
func (m *MigrationClient) Command(use, short, long string, args cobra.PositionalArgs, run func(ctx context.Context, cmd *cobra.Command, args []string) error) *cobra.Command {
	cmd := m.Client.command(use, short, long, args, run)
	cmd.Long = strings.TrimSuffix(cmd.Long, clusterHelp) + migrationHelp
	return cmd
}

const migrationHelp = `--admin lists one or more new servers. The others are discovered if they use the same admin port.

Exit codes: 0 success or already done, 1 refused or other failure, 2 usage error, 5 not authorized, 8 timed
out, 9 leader not reached, 10 not possible in the current state.`

// JSON reports whether --json is set.
func (m *MigrationClient) JSON() bool { return m.json }

// Auth is the value of --auth.
func (m *MigrationClient) Auth() string { return m.auth }

// UsesTLS reports whether a flag, a variable or an address asks for TLS.
func (m *MigrationClient) UsesTLS() bool {
	return m.tls.Asked() || cliutil.HasTLSVariables() || cliutil.AnyHTTPS(strings.Split(m.addrs, ","))
}

// ask sends a request to one member.
func (m *MigrationClient) ask(ctx context.Context, cl *admin.Client, method, step string, query url.Values) (*adminserver.Migration, error) {
	s := &adminserver.Migration{}
	return s, cl.Ask(ctx, method, "/migration"+step, query, s)
}

// Status is the leader's status, or else that of any member, with the standby servers of all members.
func (m *MigrationClient) Status(ctx context.Context) (*adminserver.Migration, error) {
	alive, err := m.Alive(ctx)
	if err != nil {
		return nil, err
	}
	all, errs := make([]*adminserver.Migration, len(alive)), make([]error, len(alive))
	var wg sync.WaitGroup
	for i, cl := range alive {
		wg.Go(func() {
			if all[i], errs[i] = m.AskShortly(ctx, cl); errs[i] != nil {
				all[i], errs[i] = nil, PlainError(ctx, errs[i])
			}
		})
	}
	wg.Wait()
	if all = slices.DeleteFunc(all, func(s *adminserver.Migration) bool { return s == nil }); len(all) == 0 {
		return nil, cmp.Or(ctx.Err(), errors.Join(errs...))
	}
	return adminserver.MergeMigrations(all), nil
}

// ProbeUnwatched asks, from this machine, the old servers that the leader can't reach, and adds those that lead to s.Rivals.
func ProbeUnwatched(ctx context.Context, s *adminserver.Migration) {
	asked := slices.Clone(s.Unwatched)
	var wg sync.WaitGroup
	for i := range asked {
		wg.Go(func() { asked[i].Mode, _ = migrate.Network{}.LeadingMode(ctx, asked[i].Addr) }) // it stays unwatched
	}
	wg.Wait()
	s.Rivals = append(s.Rivals, slices.DeleteFunc(asked, func(z adminserver.Rival) bool { return z.Mode == "" })...)
}

// AskShortly returns one member's migration status, within cliutil.WordTimeout.
func (m *MigrationClient) AskShortly(ctx context.Context, cl *admin.Client) (*adminserver.Migration, error) {
	ctx, cancel := context.WithTimeout(ctx, cliutil.WordTimeout)
	defer cancel()
	return m.ask(ctx, cl, http.MethodGet, "", nil)
}

// OnLeader has the member that leads take a step.
func (m *MigrationClient) OnLeader(ctx context.Context, step string, query url.Values) (*adminserver.Migration, error) {
	s, err := OnLeader(ctx, &m.Client, func(ctx context.Context, cl *admin.Client) (*adminserver.Migration, error) {
		return m.ask(ctx, cl, http.MethodPost, step, query)
	})
	return s, PlainError(ctx, err)
}

// Connected are the IDs of the members that the leader is in contact with, and its own.
func (m *MigrationClient) Connected(ctx context.Context) (ids []uint64, err error) {
	a, err := m.bestAnswer(ctx)
	if err != nil {
		return nil, err
	}
	for _, o := range a.Status.Members {
		if o.Server == a.Status.Server || o.Connected || o.Active {
			ids = append(ids, member.Number(o.Server))
		}
	}
	return ids, nil
}

// bestAnswer is the leader's replica status, or else that of any member.
func (m *MigrationClient) bestAnswer(ctx context.Context) (*answered, error) {
	all, err := m.askEach(ctx)
	if err != nil {
		return nil, err
	}
	a, err := best(all)
	return a, PlainError(ctx, err)
}

// CheckAllowed returns the leader's refusal if it would not accept a step with these credentials. It changes nothing.
func (m *MigrationClient) CheckAllowed(ctx context.Context) error {
	a, err := m.bestAnswer(ctx)
	if err != nil {
		return err
	}
	err = a.client.Authorize(ctx)
	if e, ok := errors.AsType[*admin.Error](err); ok && (e.Status == http.StatusForbidden || e.Status == http.StatusUnauthorized) {
		return err
	}
	return nil
}

// PlainError words the failure of an HTTP request for an operator, without its method and URL.
func PlainError(ctx context.Context, err error) error {
	e, ok := errors.AsType[*url.Error](err)
	if !ok {
		return err
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	host := e.URL
	if u, err := url.Parse(e.URL); err == nil {
		host = u.Host
	}
	return &requestError{host, e}
}

type requestError struct {
	host  string
	cause *url.Error
}

func (e *requestError) Error() string { return "admin port " + e.host + ": " + e.cause.Err.Error() }
func (e *requestError) Unwrap() error { return e.cause }
