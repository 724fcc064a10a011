package migratecmd

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/admin/health"
	"gopherwood/internal/coord/migration/cutover"
	"gopherwood/internal/platform/member"
)

func newStatusCmd() *cobra.Command {
	m := &migrationClient{}
	return m.Command("status", "Show the migration's state and the next step",
		"Shows the source of truth, the old servers and their clients. Only the leader knows the state of the link to ZooKeeper, and whether there is a split brain.", cobra.NoArgs,
		func(ctx context.Context, cmd *cobra.Command, _ []string) error {
			if err := m.Discover(ctx); err != nil {
				return err
			}
			s, err := m.Status(ctx)
			if err != nil {
				return err
			}
			health.ProbeUnwatched(ctx, s)
			if !s.Leads {
				if missing := m.MissingLeader(ctx); missing != nil {
					fmt.Fprintf(cmd.ErrOrStderr(), "warning: %v\n", missing)
				}
			}
			return m.Emit(cmd, s, func(w io.Writer) error { return writeMigration(w, s) })
		})
}

// statusWriter prints a status for people.
type statusWriter struct {
	*adminserver.Migration
	text strings.Builder
}

func writeMigration(w io.Writer, s *adminserver.Migration) error {
	p := &statusWriter{Migration: s}
	p.state()
	p.problems()
	p.standby()
	p.linef("  transaction %s; sessions: %d on this ensemble, %d on ZooKeeper", s.Zxid, s.Here, s.Elsewhere)
	for _, id := range slices.Sorted(maps.Keys(s.Clients)) {
		p.linef("    on ZooKeeper's server %d: %d", id, s.Clients[id])
	}
	p.linef("next: %s", s.Next())
	_, err := io.WriteString(w, p.text.String())
	return err
}

// linef prints one line, whatever a server has put into args.
func (p *statusWriter) linef(format string, args ...any) {
	p.text.WriteString(strings.ReplaceAll(cutover.Printable(fmt.Sprintf(format, args...)), "\n", " ") + "\n")
}

func (p *statusWriter) state() {
	switch {
	case p.State == "returned":
		p.linef("Rollback pending: this ensemble serves no clients, and ZooKeeper has not been seen to take over")
	case p.Pending:
		p.linef("Rollback pending: writes have ended on this ensemble, and ZooKeeper has not been seen to take over")
	case p.State == "following":
		p.linef("ZooKeeper is the source of truth, and this ensemble follows it")
	case p.State == "elected":
		p.linef("Cutover in progress: writes wait until a quorum of the old servers has connected")
		p.linef("  connected: %v; missing: %v", p.Promised, cutover.MissingPromises(p.Migration))
	case p.State == "leading":
		p.linef("This ensemble is the source of truth, with the data it took over from ZooKeeper")
	default:
		p.linef("This ensemble is not part of a migration")
		return
	}
	switch {
	case !p.Leads:
		p.linef("  (this server is not the leader, so the status is incomplete)")
	case p.State == "following":
		p.link()
	case p.State == "returned" && p.Problem != "" && p.Stale == "":
		p.linef("  no link: %s", p.Problem)
	}
}

func (p *statusWriter) link() {
	switch {
	case p.InDoubt:
		p.linef("  cutover in doubt: the reconfig may have committed; deciding it takes a quorum on both sides")
	case p.Joining:
		p.linef("  a cutover has begun: the new servers are ready to vote at ZooKeeper")
	}
	if p.Problem != "" && p.Stale == "" {
		p.linef("  no link: %s", p.Problem)
	}
	if p.Leader != "" {
		p.linef("  link to its leader %s; last heard %v ago, %d transactions behind", p.Leader, ago(p.HeardMs), p.Behind)
	}
	p.linef("  %d transactions received, %d of them verified by their digest", p.Txns, p.Digests)
	if p.Differs != "" {
		p.linef("  digest mismatch with ZooKeeper since transaction %s; loading a snapshot", p.Differs)
	}
	if p.Waiting > 0 {
		p.linef("  writes that wait for ZooKeeper: %d", p.Waiting)
	}
}

func (p *statusWriter) problems() {
	if p.Blocked != "" {
		p.linef("  ERROR: writes are blocked: %s", p.Blocked)
	}
	if p.Stale != "" && !strings.Contains(p.Blocked, p.Stale) {
		p.linef("  ERROR: %s", p.Stale)
	}
	for _, r := range p.Rivals {
		p.linef("  ERROR: ZooKeeper's old server %d at %s leads again (%s)", r.ID, r.Addr, r.Mode)
		p.linef("    %s", health.StopRival)
	}
	for _, z := range p.Unwatched {
		if p.MayFollow {
			p.linef("  WARNING: the leader can't reach ZooKeeper's old server %d at %s; %s", z.ID, z.Addr, health.ReachOldServer)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(p.Refused)) {
		p.linef("  WARNING: ZooKeeper's server %d is refused as a standby: %s", id, p.Refused[id])
	}
}

func (p *statusWriter) standby() {
	for _, z := range p.Standby {
		how := "is being brought up to date"
		if z.Follows {
			how = fmt.Sprintf("is a standby, %d transactions behind", z.Behind)
		}
		p.linef("  ZooKeeper's server %d at %s %s; last heard %v ago", z.ID, z.Addr, how, ago(z.HeardMs))
	}
	if p.State != "leading" || !p.MayFollow {
		return
	}
	old, _ := member.ParseConfig(p.Servers) // it was written by the server
	for _, l := range old.Voters() {
		connected := slices.ContainsFunc(p.Standby, func(z adminserver.Standby) bool { return z.ID == l.ID })
		if len(p.Standby) > 0 && !connected && p.Refused[l.ID] == "" {
			p.linef(`  ZooKeeper's server %d at %s is not connected to this server; if that lasts, run "gopherwood cluster doctor"`, l.ID, l.Host)
		}
	}
	if len(p.Standby) == 0 && p.Lines != "" {
		p.linef("  there is no standby; an old server becomes one when started with these lines in place of its server.N lines:")
		for l := range strings.Lines(p.Lines) {
			p.linef("    %s", strings.TrimSpace(l))
		}
	}
}

func ago(ms int64) time.Duration {
	return (time.Duration(ms) * time.Millisecond).Round(100 * time.Millisecond)
}
