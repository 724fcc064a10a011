package cutover

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"time"

	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/migration/preflight"
	"gopherwood/internal/platform/concurrent"
)

// newServer is a member whose admin port has answered.
type newServer struct {
	Member
	status *adminserver.Migration
}

// String is the server's ID.
func (n newServer) String() string { return fmt.Sprint(n.status.ID) }

// isSame reports whether two admin ports are those of one server.
func (n newServer) isSame(o newServer) bool { return n.status.ID == o.status.ID }

// reachable are the members that answer, each once.
func (m *Migration) reachable(ctx context.Context) ([]newServer, error) {
	members, err := m.Ensemble.Members()
	if err != nil {
		return nil, err
	}
	var servers []newServer
	for _, n := range concurrent.Map(members, func(from Member) newServer {
		if s, err := from.Status(ctx); err == nil {
			return newServer{from, s}
		}
		return newServer{}
	}) {
		if n.status != nil && !slices.ContainsFunc(servers, n.isSame) {
			servers = append(servers, n)
		}
	}
	return servers, ctx.Err()
}

// roster is the ensemble's members, by what can be seen of them.
type roster struct {
	servers []newServer
	missing string // names those that the leader has no contact with
	hidden  int    // how many others do not answer on their admin port
}

// callRoll finds out which members are up.
func (m *Migration) callRoll(ctx context.Context, s *adminserver.Migration) (r roster, err error) {
	var connected []uint64
	for until := time.Now().Add(memberWait); ; {
		if connected, err = m.Ensemble.Connected(ctx); err != nil {
			return r, err
		}
		if r.missing = missingMembers(s, connected); r.missing == "" || time.Now().After(until) ||
			!concurrent.Sleep(ctx, pollInterval) {
			break
		}
	}
	r.servers, err = m.reachable(ctx)
	r.hidden = max(0, len(connected)-len(r.servers))
	return r, err
}

func missingMembers(s *adminserver.Migration, connected []uint64) string {
	if ids := slices.DeleteFunc(slices.Clone(s.Members), func(id uint64) bool { return slices.Contains(connected, id) }); len(ids) > 0 {
		return "new server " + joinIDs(ids)
	}
	return ""
}

// check reports the members that are down, with that severity, and those that can't be asked.
func (r roster) check(f *findings, down preflight.Severity) {
	if r.missing != "" {
		f.add(down, `start it, or see "gopherwood cluster doctor"`, "the leader has no contact with %s", r.missing)
	}
	if r.hidden > 0 {
		f.unverifiedf("list all admin ports in --admin", "the connections and settings of %d new servers that run, but whose admin ports were not reached", r.hidden)
	}
}

// askMembers runs the members' own preflight checks, and returns their reports.
func (m *Migration) askMembers(ctx context.Context, f *findings, r roster, method string, skip Gone) (reports []*preflight.Report, err error) {
	type answer struct {
		report *preflight.Report
		err    error
	}
	query := url.Values{"method": {method}}
	if skip != "" {
		query.Set("gone", string(skip))
	}
	ctx, cancel := context.WithTimeout(ctx, preflightTimeout)
	defer cancel()
	answers := concurrent.Map(r.servers, func(n newServer) (a answer) {
		a.report, a.err = n.Preflight(ctx, query)
		return a
	})
	for i, a := range answers {
		switch n := r.servers[i]; {
		case a.err != nil && n.status.Leads:
			return nil, fmt.Errorf("the preflight checks on the leader did not run: %w", a.err)
		case a.err != nil:
			f.unverifiedf("", "the connections and settings of new server %v: %v", n, a.err)
		default:
			reports = append(reports, a.report)
			for _, x := range a.report.Findings {
				f.add(x.Severity, x.Remedy, "%s", x.Text)
			}
		}
	}
	return reports, nil
}
