package arkcmd

import (
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"gopherwood/ark"
	arkadmin "gopherwood/internal/ark/admin"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/platform/cliutil"
)

const arkClientsHelp = `With an ID it also lists that client's key, open files and locks. READING counts the files that have been open
for a few seconds. Clients report their traffic every 5 seconds.`

const arkEvictHelp = `The client's writes are fenced first, and then its locks are released and its files closed. What it has not
written back is lost, and its calls fail until it is started or mounted again. This takes a few seconds, or up
to a minute soon after another eviction. To keep it out, use "ark deny".`

// sessionArgs parses up to one client ID, and at least least.
func sessionArgs(id *uint64, least int) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) (err error) {
		if err := cobra.RangeArgs(least, 1)(cmd, args); err != nil || len(args) == 0 {
			return err
		}
		if *id, err = strconv.ParseUint(args[0], 10, 64); err != nil || *id == 0 {
			return fmt.Errorf("%q is not the ID of a client: see gopherwood ark clients", args[0])
		}
		return nil
	}
}

func newArkClientsCmd() *cobra.Command {
	s, id := &arkShell{}, uint64(0)
	list := func(ctx context.Context, c *ark.Client, _ []string) ([]ark.Session, error) {
		if id == 0 {
			return c.Sessions().All(ctx)
		}
		one, err := c.Sessions().Get(ctx, id)
		return []ark.Session{one}, err
	}
	return s.adminCommand("clients [ID]", "List the connected clients, with their open files, locks and traffic", arkClientsHelp, sessionArgs(&id, 0),
		s.reporting(list, func(w io.Writer, all []ark.Session) { writeSessions(w, all, id != 0) }))
}

func newArkEvictCmd() *cobra.Command {
	s, id := &arkShell{role: wire.RoleAdmin}, uint64(0)
	cmd := s.adminCommand("evict ID", "Fence a client, and release its locks", arkEvictHelp, sessionArgs(&id, 1),
		func(ctx context.Context, cmd *cobra.Command, c *ark.Client, _ []string) error {
			if s.dryRun {
				return s.previewEvict(ctx, cmd.OutOrStdout(), c, id)
			}
			if err := c.Sessions().Evict(ctx, id); err != nil {
				return err
			}
			return s.show(cmd.OutOrStdout(), map[string]uint64{"evicted": id}, func(w io.Writer) {
				fmt.Fprintf(w, "client %d is fenced, and its locks are released\n", id)
			})
		})
	cliutil.DryRunVar(cmd.Flags(), &s.dryRun, "show the client with its open files and locks")
	return cmd
}

func (s *arkShell) previewEvict(ctx context.Context, w io.Writer, c *ark.Client, id uint64) error {
	session, err := c.Sessions().Get(ctx, id)
	if err != nil {
		return err
	}
	return s.show(w, map[string]any{"client": session}, func(w io.Writer) {
		fmt.Fprintln(w, "would fence this client, and release its locks:")
		writeSessions(w, []ark.Session{session}, true)
	})
}

func writeSessions(w io.Writer, all []ark.Session, detailed bool) {
	t := newTable(w, "ID", "HOST", "ADDRESS", "CERTIFICATE", "ROLE", "UID", "PROCESS", "READING", "WRITING", "LOCKS", "READ", "WRITTEN", "STATE", "PURPOSE")
	for _, s := range all {
		uid, program := processCells(s.Process)
		t.row(s.ID, s.Host, s.Address, s.Certificate, s.Role, uid, program, s.Reading, s.Writing, s.Locks,
			trafficOf(s.ReadBytes, s.ReadRate), trafficOf(s.WrittenBytes, s.WriteRate), arkadmin.SessionState(s), s.Purpose)
	}
	t.flush()
	if len(all) != 1 {
		return
	}
	if detailed && all[0].Key != "" {
		fmt.Fprintf(w, "\nkey of its certificate: %s\n", cliutil.Printable(all[0].Key))
	}
	if len(all[0].Files) == 0 {
		return
	}
	fmt.Fprintln(w)
	t = newTable(w, "INODE", "OPEN", "LOCKS", "PATH")
	for _, f := range all[0].Files {
		how := "read"
		if f.Writing {
			how = "write"
		}
		t.row(f.Inode, how, locksOf(f.Locks), f.Path)
	}
	t.flush()
}

func trafficOf(bytes, rate int64) string {
	if rate == 0 {
		return bytesOf(bytes)
	}
	return fmt.Sprintf("%s (%s/s)", bytesOf(bytes), bytesOf(rate))
}

func locksOf(all []ark.HeldLock) string {
	var texts []string
	for _, l := range all {
		text := "shared"
		if l.Exclusive {
			text = "exclusive"
		}
		switch {
		case l.Flock:
			text += " flock"
		case l.Length > 0:
			text += fmt.Sprintf(" %d-%d", l.Start, l.Start+l.Length-1)
		case l.Start > 0:
			text += fmt.Sprintf(" %d-", l.Start)
		}
		if l.PID != 0 {
			text += fmt.Sprint(" by pid ", l.PID)
		}
		texts = append(texts, text)
	}
	return strings.Join(texts, ", ")
}
