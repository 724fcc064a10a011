package arkcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/ark"
	arkadmin "gopherwood/internal/ark/admin"
	"gopherwood/internal/platform/cliutil"
)

const arkStatusHelp = `WHOLE and BEHIND count a disk's replicas that are up to date, and those that are not. USED is Ark's data,
and CAPACITY the size of the file system. RACK, INCOMING (replicas that are being moved there) and HEALING
appear when a disk has a value for them. Problems follow the table, each with a remedy.`

var errArkUnhealthy = &cliutil.CodeError{Code: cliutil.ExitUnhealthy, Err: errors.New("data is at risk, unavailable or lost")}

// arkStatus is the status with what is wrong.
type arkStatus struct {
	*ark.Status
	Findings []arkadmin.Finding `json:"findings"`
}

func newArkStatusCmd() *cobra.Command {
	s := &arkShell{}
	var check bool
	cmd := s.command("status", "Show servers, disks and replication health", arkStatusHelp, cobra.NoArgs,
		func(ctx context.Context, cmd *cobra.Command, c *ark.Client, _ []string) error {
			st, err := c.Status(ctx)
			if err != nil {
				return err
			}
			all := arkStatus{st, arkadmin.Examine(st)}
			if err := s.show(cmd.OutOrStdout(), all, all.write); err != nil || !check {
				return err
			}
			return all.verdict()
		})
	cmd.Flags().BoolVar(&check, "check", false, "exit with 11 if data is at risk, unavailable or lost")
	return s.withJSON(cmd)
}

func (s arkStatus) verdict() error {
	if len(s.Findings) > 0 && s.Findings[0].Level == arkadmin.Error {
		return errArkUnhealthy
	}
	return nil
}

func (s arkStatus) write(w io.Writer) {
	var removed string
	if s.Removed > 0 {
		removed = fmt.Sprintf("; %d more await garbage collection", s.Removed)
	}
	if s.SharedBytes > 0 {
		removed += fmt.Sprintf("; snapshots and clones share %s", bytesOf(s.SharedBytes))
	}
	if s.TrashFiles > 0 {
		removed += fmt.Sprintf("; the trash has %d, with %s", s.TrashFiles, bytesOf(s.TrashBytes))
	}
	fmt.Fprintf(w, "metadata leader: server %d; %s%s\n", s.Leader, filesOf(int64(s.Files), false), removed)
	switch c := s.Chains; {
	case s.Waits != "":
		fmt.Fprintf(w, "not bootstrapped yet: %s\n", cliutil.Printable(s.Waits))
	case c.Whole == c.All && s.LastCheck.DamagedFiles == 0:
		fmt.Fprintf(w, "all data has %d replicas%s\n", c.Copies, s.inlineException())
	default:
		fmt.Fprintf(w, "%d chains: %d with all %d replicas, %d degraded, %d unavailable\n", c.All, c.Whole, c.Copies, c.Fewer, c.Waiting)
	}
	if m := s.Movement; len(m.Running)+m.Queued > 0 {
		fmt.Fprintf(w, "moving data: %s\n", progressOf(m))
	}
	s.writeDisks(w)
	if b := s.Backup; len(b.Servers) > 0 {
		fmt.Fprintf(w, "metadata backup: %s old, on servers %v; %s as of %s\n",
			arkadmin.Roughly(b.AgeMs), b.Servers, bytesOf(b.Bytes), b.Time.Format(time.RFC3339))
	} else if b.AgeMs > 0 {
		fmt.Fprintln(w, "metadata backup: none yet")
	}
	writeFindings(w, s.Findings)
}

// diskColumns are the headings of the table of disks. Scripts may count the first seven.
var diskColumns = []any{"SERVER", "ADDRESS", "DISK", "STATE", "FREE", "WHOLE", "BEHIND", "USED", "CAPACITY", "MODE", "RACK", "INCOMING", "HEALING"}

// writeDisks leaves out the columns that are empty for all disks.
func (s arkStatus) writeDisks(w io.Writer) {
	rows := [][]any{slices.Clone(diskColumns)}
	for _, one := range s.Servers {
		for i := range one.Disks {
			rows = append(rows, s.diskRow(one, i))
		}
	}
	for column := range slices.Backward(diskColumns) {
		if len(rows) > 1 && !slices.ContainsFunc(rows[1:], func(row []any) bool { return row[column] != "" }) {
			for i := range rows {
				rows[i] = slices.Delete(rows[i], column, column+1)
			}
		}
	}
	t := newTable(w, rows[0]...)
	for _, row := range rows[1:] {
		t.row(row...)
	}
	t.flush()
}

func (s arkStatus) diskRow(server ark.ServerStatus, i int) []any {
	d := server.Disks[i]
	var capacity, incoming, healing string
	free, stored := bytesOf(d.FreeBytes), bytesOf(d.StoredBytes)
	if server.AgoMs < 0 { // this leader has had no report
		free, stored = "?", "?"
	}
	if d.CapacityBytes > 0 {
		capacity = bytesOf(d.CapacityBytes)
	}
	if d.Incoming > 0 {
		incoming = strconv.Itoa(d.Incoming)
	}
	switch {
	case d.Mode == arkadmin.Removed:
	case d.Lost:
		healing = "lost"
	case d.HealInMs > 0 && (!s.Settings.MaintenanceUntil.IsZero() || !arkadmin.CanHeal(s.Status)):
		healing = "suspended"
	case d.HealInMs > 0:
		healing = "in " + arkadmin.Roughly(d.HealInMs)
	}
	return []any{
		server.ID, server.Addr, i, s.state(server, d), free, d.Serving, d.Behind, stored, capacity, d.Mode, server.Rack,
		incoming, healing,
	}
}

func (s arkStatus) state(server ark.ServerStatus, d ark.DiskStatus) string {
	switch {
	case arkadmin.Down(server.AgoMs):
		return "away"
	case d.Mode == arkadmin.Removed: // it may be absent
		return "-"
	case d.Bad != "":
		return "broken"
	case d.Full:
		return "full"
	case arkadmin.Unused(s.Status, d):
		return "unused"
	}
	return "up"
}

func writeFindings(w io.Writer, all []arkadmin.Finding) {
	for _, f := range all {
		fmt.Fprintf(w, "%s: %s\n    %s\n", f.Level, f.What, f.Do)
	}
}

// inlineException names the data whose replicas do not follow the replication factor.
func (s arkStatus) inlineException() string {
	if n := len(s.MetadataServers); s.InlineBytes > 0 && n > 0 && n != s.Chains.Copies {
		return fmt.Sprintf(", except %s of small files in the metadata, which have %d",
			bytesOf(s.InlineBytes), n)
	}
	return ""
}
