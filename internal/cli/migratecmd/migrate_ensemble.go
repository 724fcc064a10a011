package migratecmd

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"

	"github.com/spf13/cobra"

	"gopherwood/internal/cli/cliutil"
	"gopherwood/internal/cli/cluster"
	"gopherwood/internal/migration/preflight"
	"gopherwood/internal/ops/adminserver"
	"gopherwood/internal/ops/cutover"
	"gopherwood/replica/admin"
)

// newMigration connects package cutover to the servers of --admin and to the real ZooKeeper.
func newMigration(m *cluster.MigrationClient, zkAuth []string, out io.Writer) *cutover.Migration {
	return &cutover.Migration{Ensemble: ensemble{m}, ZooKeeper: cutover.LiveZooKeeper{Auth: zkAuth}, Out: out}
}

// printOutcome prints the status after a cutover or rollback, if there is one, or returns its error.
func printOutcome(m *cluster.MigrationClient, cmd *cobra.Command, s *adminserver.Migration, err error) error {
	if _, ok := errors.AsType[cutover.UsageError](err); ok {
		return cliutil.UsageError{Err: err}
	}
	if err != nil || s == nil {
		return err
	}
	return m.Emit(cmd, s, func(w io.Writer) error { return writeMigration(w, s) })
}

// ensemble implements cutover.Ensemble over the admin ports.
type ensemble struct{ api *cluster.MigrationClient }

// Status implements cutover.Ensemble.
func (e ensemble) Status(ctx context.Context) (*adminserver.Migration, error) {
	return e.api.Status(ctx)
}

// Step implements cutover.Ensemble.
func (e ensemble) Step(ctx context.Context, step string, query url.Values) (*adminserver.Migration, error) {
	return e.api.OnLeader(ctx, step, query)
}

// SendRest implements cutover.Ensemble.
func (e ensemble) SendRest(ctx context.Context, write func(io.Writer) error) (*adminserver.Migration, error) {
	return cluster.OnLeader(ctx, &e.api.Client, func(ctx context.Context, cl *admin.Client) (*adminserver.Migration, error) {
		r, w := io.Pipe()
		go func() { w.CloseWithError(write(w)) }()
		defer r.Close()
		s := &adminserver.Migration{}
		return s, cl.Send(ctx, http.MethodPost, "/migration/rest", nil, r, s)
	})
}

// Members implements cutover.Ensemble.
func (e ensemble) Members() ([]cutover.Member, error) { return e.wrap(e.api.Clients()) }

// Connected implements cutover.Ensemble.
func (e ensemble) Connected(context.Context) ([]uint64, error) { return nil, errors.ErrUnsupported }

// Preflight implements cutover.Member.
func (m ensembleMember) Preflight(ctx context.Context, query url.Values) (*preflight.Report, error) {
	r := &preflight.Report{}
	return r, m.client.Ask(ctx, http.MethodPost, "/migration/preflight", query, r)
}

func (e ensemble) wrap(clients []*admin.Client, err error) ([]cutover.Member, error) {
	var members []cutover.Member
	for _, cl := range clients {
		members = append(members, ensembleMember{e.api, cl})
	}
	return members, err
}

// ensembleMember implements cutover.Member over one admin port.
type ensembleMember struct {
	api    *cluster.MigrationClient
	client *admin.Client
}

// Status implements cutover.Member.
func (m ensembleMember) Status(ctx context.Context) (*adminserver.Migration, error) {
	return m.api.AskShortly(ctx, m.client)
}

// Backup implements cutover.Member.
func (m ensembleMember) Backup(ctx context.Context, w io.Writer) error {
	_, err := m.client.BackupStale(ctx, w)
	return err
}
