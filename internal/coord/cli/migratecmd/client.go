package migratecmd

import (
	"cmp"
	"context"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"gopherwood/internal/cluster/clustercmd"
	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/migration/cutover"
	"gopherwood/internal/coord/migration/preflight"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/lists"
	"gopherwood/replica/admin"
)

// migrationClient is the client of an ensemble's migration API. It implements cutover.Ensemble.
type migrationClient struct{ clustercmd.Client }

// Command is a cluster command that only Gopherwood servers support.
func (m *migrationClient) Command(use, short, long string, args cobra.PositionalArgs, run func(ctx context.Context, cmd *cobra.Command, args []string) error) *cobra.Command {
	cmd := m.Client.Command(use, short, long, args, run)
	cmd.Long = strings.TrimSuffix(cmd.Long, clustercmd.Help) + migrationHelp
	return cmd
}

const migrationHelp = `--admin lists one or more new servers. The others are discovered if they use the same admin port.

Exit codes: 0 success or already done, 1 refused or other failure, 2 usage error, 5 not authorized, 8 timed
out, 9 leader not reached, 10 not possible in the current state.`

// ask sends a request to one member.
func ask(ctx context.Context, cl *admin.Client, method, step string, query url.Values) (*adminserver.Migration, error) {
	s := &adminserver.Migration{}
	return s, cl.Ask(ctx, method, "/migration"+step, query, s)
}

// Status is the leader's status, or else that of any member, with the standby servers of all members.
func (m *migrationClient) Status(ctx context.Context) (*adminserver.Migration, error) {
	alive, err := m.Alive(ctx)
	if err != nil {
		return nil, err
	}
	all, failed := clustercmd.AskAll(alive, func(cl *admin.Client, s **adminserver.Migration) (err error) {
		*s, err = ensembleMember{cl}.Status(ctx)
		return clustercmd.PlainError(ctx, err)
	})
	if len(all) == 0 {
		return nil, cmp.Or(ctx.Err(), failed)
	}
	return adminserver.MergeMigrations(all), nil
}

// Step implements cutover.Ensemble: it has the member that leads take the step.
func (m *migrationClient) Step(ctx context.Context, step string, query url.Values) (*adminserver.Migration, error) {
	s, err := clustercmd.OnLeader(ctx, &m.Client, func(ctx context.Context, cl *admin.Client) (*adminserver.Migration, error) {
		return ask(ctx, cl, http.MethodPost, step, query)
	})
	return s, clustercmd.PlainError(ctx, err)
}

// SendRest implements cutover.Ensemble.
func (m *migrationClient) SendRest(ctx context.Context, write func(io.Writer) error) (*adminserver.Migration, error) {
	s, err := clustercmd.OnLeader(ctx, &m.Client, func(ctx context.Context, cl *admin.Client) (*adminserver.Migration, error) {
		r, w := io.Pipe()
		go func() { w.CloseWithError(write(w)) }()
		defer r.Close()
		s := &adminserver.Migration{}
		return s, cl.Send(ctx, http.MethodPost, "/migration/rest", nil, r, s)
	})
	return s, clustercmd.PlainError(ctx, err)
}

// Members implements cutover.Ensemble.
func (m *migrationClient) Members() (members []cutover.Member, err error) {
	clients, err := m.Clients()
	return lists.Map(clients, func(cl *admin.Client) cutover.Member { return ensembleMember{cl} }), err
}

// ensembleMember implements cutover.Member over one admin port.
type ensembleMember struct{ client *admin.Client }

// Status implements cutover.Member.
func (m ensembleMember) Status(ctx context.Context) (*adminserver.Migration, error) {
	ctx, cancel := context.WithTimeout(ctx, cliutil.WordTimeout)
	defer cancel()
	return ask(ctx, m.client, http.MethodGet, "", nil)
}

// Backup implements cutover.Member.
func (m ensembleMember) Backup(ctx context.Context, w io.Writer) error {
	_, err := m.client.BackupStale(ctx, w)
	return clustercmd.PlainError(ctx, err)
}

// Preflight implements cutover.Member.
func (m ensembleMember) Preflight(ctx context.Context, query url.Values) (*preflight.Report, error) {
	r := &preflight.Report{}
	return r, clustercmd.PlainError(ctx, m.client.Ask(ctx, http.MethodPost, "/migration/preflight", query, r))
}
