package cluster

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"gopherwood/internal/cli/cliutil"
	"gopherwood/internal/ops/adminserver"
	"gopherwood/replica/admin"
)

// MigrationClient asks the admin ports of an ensemble for its move.
type MigrationClient struct{ Client }

// Command is one of cluster's that only a Gopherwood server knows.
func (m *MigrationClient) Command(use, short, long string, args cobra.PositionalArgs, run func(ctx context.Context, cmd *cobra.Command, args []string) error) *cobra.Command {
	cmd := m.Client.command(use, short, long, args, run)
	cmd.Long = strings.Replace(cmd.Long, clusterScope, "", 1)
	return cmd
}

// ask sends a request to one member.
func (m *MigrationClient) ask(ctx context.Context, cl *admin.Client, method, step string, query url.Values) (*adminserver.Migration, error) {
	s := &adminserver.Migration{}
	return s, cl.Ask(ctx, method, "/migration"+step, query, s)
}

// Status is the leader's account, or else anybody's.
func (m *MigrationClient) Status(ctx context.Context) (*adminserver.Migration, error) {
	alive, err := m.Alive(ctx)
	if err != nil {
		return nil, err
	}
	var why error
	for i, cl := range alive {
		s, err := m.AskShortly(ctx, cl)
		if err != nil {
			why = errors.Join(why, err)
			continue
		}
		if s.MayFollow {
			m.addStandby(ctx, s, alive[i+1:])
		}
		return s, nil
	}
	return nil, why
}

// addStandby adds the ZooKeepers that follow over other members: they stay where they are when another one leads.
func (m *MigrationClient) addStandby(ctx context.Context, s *adminserver.Migration, others []*admin.Client) {
	for _, cl := range others {
		if o, err := m.AskShortly(ctx, cl); err == nil { // one that does not answer has none
			s.Standby = append(s.Standby, o.Standby...)
		}
	}
	slices.SortFunc(s.Standby, func(a, b adminserver.Standby) int { return cmp.Compare(a.ID, b.ID) })
}

// AskShortly returns one member's migration status, within cliutil.WordTimeout.
func (m *MigrationClient) AskShortly(ctx context.Context, cl *admin.Client) (*adminserver.Migration, error) {
	ctx, cancel := context.WithTimeout(ctx, cliutil.WordTimeout)
	defer cancel()
	return m.ask(ctx, cl, http.MethodGet, "", nil)
}

// OnLeader has the member that leads take a step.
func (m *MigrationClient) OnLeader(ctx context.Context, step string, query url.Values) (*adminserver.Migration, error) {
	return OnLeader(ctx, &m.Client, func(ctx context.Context, cl *admin.Client) (*adminserver.Migration, error) {
		return m.ask(ctx, cl, http.MethodPost, step, query)
	})
}
