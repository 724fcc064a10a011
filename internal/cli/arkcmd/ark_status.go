package arkcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"gopherwood/ark"
	arkadmin "gopherwood/internal/ark/admin"
	"gopherwood/internal/cli/cliutil"
)

var errArkUnhealthy = &cliutil.CodeError{Code: cliutil.ExitUnhealthy, Err: errors.New("data is at risk, unavailable or lost")}

// arkStatus is the status with what is wrong.
type arkStatus struct {
	*ark.Status
	Findings []arkadmin.Finding `json:"findings"`
}

func newArkStatusCmd() *cobra.Command {
	s := &arkShell{}
	var check bool
	cmd := s.command("status", "Show servers, disks and replication health", "", cobra.NoArgs,
		func(ctx context.Context, cmd *cobra.Command, c *ark.Client, _ []string) error {
			st, err := c.Status(ctx)
			if err != nil {
				return err
			}
			all := arkStatus{st, arkadmin.Examine(st)}
			if err := s.emit(cmd.OutOrStdout(), all, all.write); err != nil || !check {
				return err
			}
			return all.verdict()
		})
	cmd.Flags().BoolVar(&s.json, "json", false, "print JSON")
	cmd.Flags().BoolVar(&check, "check", false, "exit with 11 if data is at risk, unavailable or lost")
	return cmd
}

func (s arkStatus) verdict() error {
	if len(s.Findings) > 0 && s.Findings[0].Level == arkadmin.Error {
		return errArkUnhealthy
	}
	return nil
}

func (s arkStatus) write(w io.Writer) error {
	fmt.Fprintf(w, "metadata leader: server %d; %d files and directories\n", s.Leader, s.Files)
	switch c := s.Chains; {
	case s.Waits != "":
		fmt.Fprintf(w, "not bootstrapped yet: %s\n", cliutil.Printable(s.Waits))
	case c.Whole == c.All && s.LastCheck.DamagedFiles == 0:
		fmt.Fprintf(w, "all data has %d replicas\n", c.Copies)
	default:
		fmt.Fprintf(w, "%d chains: %d with all %d replicas, %d degraded, %d unavailable\n", c.All, c.Whole, c.Copies, c.Fewer, c.Waiting)
	}
	t := tabwriter.NewWriter(w, 0, 4, 2, ' ', 0)
	fmt.Fprintln(t, "SERVER\tADDRESS\tDISK\tSTATE\tFREE\tWHOLE\tBEHIND")
	for _, one := range s.Servers {
		for i, d := range one.Disks {
			fmt.Fprintf(t, "%d\t%s\t%d\t%s\t%s\t%d\t%d\n", one.ID, cliutil.Printable(one.Addr), i, s.state(one, d), bytesOf(d.FreeBytes), d.Serving, d.Behind)
		}
	}
	for _, f := range s.Findings {
		fmt.Fprintf(t, "%s: %s\n    %s\n", f.Level, f.What, f.Do)
	}
	return t.Flush()
}

func (s arkStatus) state(server ark.ServerStatus, d ark.DiskStatus) string {
	switch {
	case arkadmin.Down(server.AgoMs):
		return "away"
	case d.Bad != "":
		return "broken"
	case d.Full:
		return "full"
	case s.Chains.All > 0 && d.Serving+d.Behind == 0:
		return "unused"
	}
	return "up"
}
