package migratecmd

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/internal/cli/cluster"
	"gopherwood/internal/ops/adminserver"
	"gopherwood/internal/ops/doctor"
)

// liveMigration are the commands about a ZooKeeper that serves meanwhile.
func liveMigration() []*cobra.Command {
	return []*cobra.Command{newCheckCmd(), newStatusOfMoveCmd(), newSwitchCmd(), newBackCmd(), newFinishCmd()}
}

func newStatusOfMoveCmd() *cobra.Command {
	m := &cluster.MigrationClient{}
	return m.Command("status", "Show who has the say, ZooKeeper or this ensemble, and what comes next",
		"Ask the leader, or name it among others: it has the link to ZooKeeper.", cobra.NoArgs,
		func(ctx context.Context, cmd *cobra.Command, _ []string) error {
			s, err := m.Status(ctx)
			if err != nil {
				return err
			}
			return m.Emit(cmd, s, func(w io.Writer) error { return writeMigration(w, s) })
		})
}

// writeMigration prints an account for people.
func writeMigration(w io.Writer, s *adminserver.Migration) error {
	line := func(format string, args ...any) { fmt.Fprintf(w, format+"\n", args...) }
	switch s.State {
	case "following":
		line("ZooKeeper has the say, and this ensemble follows it")
		if s.InDoubt {
			line("  its members may have changed, by which this ensemble has it; ZooKeeper waits until that is certain, which takes a majority of the servers here")
		}
		if s.Leads {
			writeLink(line, s)
		} else {
			line("  (this server does not lead, and only the leader knows how it goes: name the others in --admin, too)")
		}
	case "elected":
		line("ZooKeeper has handed over; clients wait until a majority of its old servers has agreed; so far did %v", s.Promised)
	case "leading":
		line("This ensemble has the say, with what it took over from a ZooKeeper")
		writeStandby(line, s)
	case "returned":
		line("This ensemble serves nobody: what it has goes back to ZooKeeper")
	default:
		line("This ensemble has nothing to do with a ZooKeeper")
	}
	line("  transaction %s; %d sessions of clients here, %d of others", s.Zxid, s.Here, s.Elsewhere)
	line("next: %s", s.Next())
	return nil
}

func writeStandby(line func(string, ...any), s *adminserver.Migration) {
	for _, r := range s.Rivals {
		line("  ERROR: ZooKeeper's old server %d at %s leads again (%s)\n    %s", r.ID, r.Addr, r.Mode, doctor.StopRival)
	}
	for i := range s.Standby {
		z := &s.Standby[i]
		how := "is being brought up to date"
		if z.Follows {
			how = fmt.Sprintf("follows, %d transactions behind", z.Behind)
		}
		line("  ZooKeeper's server %d at %s %s; last heard %v ago", z.ID, z.Addr, how, (time.Duration(z.HeardMs) * time.Millisecond).Round(100*time.Millisecond))
	}
	if s.MayFollow && len(s.Standby) == 0 && s.Lines != "" {
		line("  no ZooKeeper follows; one does that is started with these lines in place of its own server.N:")
		for l := range strings.Lines(s.Lines) {
			line("    %s", strings.TrimSpace(l))
		}
	}
}

func writeLink(line func(string, ...any), s *adminserver.Migration) {
	if s.Problem != "" {
		line("  no link: %s", s.Problem)
	}
	if s.Leader != "" {
		line("  link to its leader %s; last heard %v ago, %d transactions behind", s.Leader, (time.Duration(s.HeardMs) * time.Millisecond).Round(100*time.Millisecond), s.Behind)
	}
	line("  %d transactions taken over, %d of them with a digest that was compared", s.Txns, s.Digests)
	if s.Differs != "" {
		line("  since transaction %s the tree is not ZooKeeper's; its whole state is being fetched again", s.Differs)
	}
	if s.Waiting > 0 {
		line("  writes of clients here that wait for ZooKeeper: %d", s.Waiting)
	}
}
