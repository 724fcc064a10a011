package migratecmd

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

	"gopherwood/internal/cluster/clustercmd"
	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/replica/admin"
)

// migrationClient is the client of an ensemble's migration API.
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
func (m *migrationClient) ask(ctx context.Context, cl *admin.Client, method, step string, query url.Values) (*adminserver.Migration, error) {
	s := &adminserver.Migration{}
	return s, cl.Ask(ctx, method, "/migration"+step, query, s)
}

// Status is the leader's status, or else that of any member, with the standby servers of all members.
func (m *migrationClient) Status(ctx context.Context) (*adminserver.Migration, error) {
	alive, err := m.Alive(ctx)
	if err != nil {
		return nil, err
	}
	all, errs := make([]*adminserver.Migration, len(alive)), make([]error, len(alive))
	var wg sync.WaitGroup
	for i, cl := range alive {
		wg.Go(func() {
			if all[i], errs[i] = m.AskShortly(ctx, cl); errs[i] != nil {
				all[i], errs[i] = nil, clustercmd.PlainError(ctx, errs[i])
			}
		})
	}
	wg.Wait()
	if all = slices.DeleteFunc(all, func(s *adminserver.Migration) bool { return s == nil }); len(all) == 0 {
		return nil, cmp.Or(ctx.Err(), errors.Join(errs...))
	}
	return adminserver.MergeMigrations(all), nil
}

// AskShortly returns one member's migration status, within cliutil.WordTimeout.
func (m *migrationClient) AskShortly(ctx context.Context, cl *admin.Client) (*adminserver.Migration, error) {
	ctx, cancel := context.WithTimeout(ctx, cliutil.WordTimeout)
	defer cancel()
	return m.ask(ctx, cl, http.MethodGet, "", nil)
}
