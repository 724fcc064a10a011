package migratecmd

import (
	"context"
	"io"
	"net/http"
	"net/url"

	"gopherwood/internal/cluster/clustercmd"
	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/migration/cutover"
	"gopherwood/internal/coord/migration/preflight"
	"gopherwood/replica/admin"
)

// ensemble implements cutover.Ensemble over the admin ports.
type ensemble struct{ *migrationClient }

// Step implements cutover.Ensemble: it has the member that leads take the step.
func (e ensemble) Step(ctx context.Context, step string, query url.Values) (*adminserver.Migration, error) {
	s, err := clustercmd.OnLeader(ctx, &e.Client, func(ctx context.Context, cl *admin.Client) (*adminserver.Migration, error) {
		return e.ask(ctx, cl, http.MethodPost, step, query)
	})
	return s, clustercmd.PlainError(ctx, err)
}

// SendRest implements cutover.Ensemble.
func (e ensemble) SendRest(ctx context.Context, write func(io.Writer) error) (*adminserver.Migration, error) {
	s, err := clustercmd.OnLeader(ctx, &e.Client, func(ctx context.Context, cl *admin.Client) (*adminserver.Migration, error) {
		r, w := io.Pipe()
		go func() { w.CloseWithError(write(w)) }()
		defer r.Close()
		s := &adminserver.Migration{}
		return s, cl.Send(ctx, http.MethodPost, "/migration/rest", nil, r, s)
	})
	return s, clustercmd.PlainError(ctx, err)
}

// Members implements cutover.Ensemble.
func (e ensemble) Members() (members []cutover.Member, err error) {
	clients, err := e.Clients()
	for _, cl := range clients {
		members = append(members, ensembleMember{e.migrationClient, cl})
	}
	return members, err
}

// ensembleMember implements cutover.Member over one admin port.
type ensembleMember struct {
	api    *migrationClient
	client *admin.Client
}

// Status implements cutover.Member.
func (m ensembleMember) Status(ctx context.Context) (*adminserver.Migration, error) {
	return m.api.AskShortly(ctx, m.client)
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
