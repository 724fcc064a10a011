package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"gopherwood/internal/migration/migrate"
	"gopherwood/internal/server"
	"gopherwood/internal/vfs"
)

// backFlags are those of migrate back.
type backFlags struct {
	mover
	byFiles  string
	version  string
	undo     bool
	gone     string
	noDigest bool
	stop     string
	start    string
}

func newBackCmd() *cobra.Command {
	f := &backFlags{}
	cmd := f.command("back", "Give everything back to ZooKeeper",
		`The ZooKeepers that follow this ensemble have the say again, with all that was written since. From 3.9.4 on they get it by a change
of their members: clients wait for about a second, those that are here as well, as this ensemble follows ZooKeeper again.

An older one, and one that was started as a standby, has to be stopped and started with its own server.N lines: all are stopped before
the first starts. This ensemble lets its clients go and serves nobody until ZooKeeper leads. With --stop-command and --start-command
that is done for you: they are run by sh for one server after the other, with ZK_ID, ZK_HOST, ZK_CLIENT (host:port) and the lines as
ZK_SERVERS in their environment.

With --by-files no ZooKeeper has to follow. This ensemble lets its clients go and serves nobody any more, so that nothing is written
behind what goes back. Then it writes the files from which stock ZooKeepers of a version start: copy one of OUT/server.N to each
server, start them, and the clients find their sessions there. Until then they wait.

With --undo this ensemble goes on serving. Don't do that once a ZooKeeper has started on the files.`, cobra.NoArgs, f.run)
	fs := cmd.Flags()
	fs.StringVar(&f.byFiles, "by-files", "", "where to write the files")
	fs.StringVar(&f.version, "for", "", "the version of ZooKeeper, such as 3.9.5")
	fs.BoolVar(&f.noDigest, "no-digest", false, "leave out the digest, for a 3.9 with digest.enabled=false: it can't read one")
	fs.StringVar(&f.stop, "stop-command", "", "what stops one of ZooKeeper's servers")
	fs.StringVar(&f.start, "start-command", "", "what gives it its own server.N lines, and starts it")
	fs.Lookup("timeout").DefValue = switchTimeout.String()
	f.timeout = switchTimeout
	fs.BoolVar(&f.undo, "undo", false, "go on serving here")
	fs.StringVar(&f.gone, "gone", "", "with --undo: numbers of ZooKeeper's servers that can't be asked and are gone for certain, as 2,3, or all")
	return cmd
}

func (f *backFlags) run(ctx context.Context, cmd *cobra.Command, _ []string) error {
	if f.undo {
		if err := f.nobodyLeads(ctx); err != nil {
			return err
		}
		s, err := f.onLeader(ctx, "/lead", nil)
		if err != nil {
			return err
		}
		return f.emit(cmd, s, func(w io.Writer) error { return writeMigration(w, s) })
	}
	if (f.stop == "") != (f.start == "") {
		return usagef("give --stop-command and --start-command together, or none of them")
	}
	if f.byFiles == "" && f.version == "" {
		return f.toStandby(ctx, cmd)
	}
	if f.byFiles == "" || f.version == "" {
		return usagef("give --by-files, a directory to write, and --for, the version of ZooKeeper that will start, such as 3.9.5")
	}
	version, err := migrate.ParseVersion(f.version)
	if err != nil {
		return usageError{fmt.Errorf("--for: %w", err)}
	}
	if entries, err := os.ReadDir(f.byFiles); err == nil && len(entries) > 0 {
		return usagef("--by-files %s is not empty; give a directory that is, or is not there yet", f.byFiles)
	}
	if s, err := f.status(ctx); err != nil {
		return err
	} else if s.State != "returned" { // or an earlier try has not come further
		if _, err := f.onLeader(ctx, "/back", nil); err != nil {
			return err
		}
	}
	done, err := f.write(ctx, version)
	if err != nil {
		return fmt.Errorf("%w. Nobody is served meanwhile: try again, or go on here with --undo", err)
	}
	return f.emit(cmd, done, func(w io.Writer) error {
		for _, note := range done.Notes {
			fmt.Fprintf(w, "note: %s\n", note)
		}
		_, err := fmt.Fprintf(w, "%d znodes up to transaction %s, for ZooKeeper %s: %s\nnext: copy one to the dataDir of each server, and start them\n",
			done.Nodes, hex(done.Zxid), f.version, strings.Join(done.Dirs, ", "))
		return err
	})
}

// write fetches a backup from a server that serves nobody, and makes ZooKeeper's files of it.
func (f *backFlags) write(ctx context.Context, version migrate.Version) (*migrate.Exported, error) {
	clients, err := f.clients()
	if err != nil {
		return nil, err
	}
	for _, cl := range clients {
		s, askErr := f.askShortly(ctx, cl)
		if askErr != nil || s.State != "returned" {
			err = errors.Join(err, askErr)
			continue
		}
		file, err := os.CreateTemp("", "gopherwood-back-*")
		if err != nil {
			return nil, err
		}
		defer os.Remove(file.Name())
		defer file.Close()
		if _, err := cl.BackupStale(ctx, file); err != nil { // nothing is written after "returned", so it needs no quorum
			return nil, err
		}
		if _, err := file.Seek(0, io.SeekStart); err != nil {
			return nil, err
		}
		t, err := migrate.ReadBackup(file, server.TreeOptions)
		if err != nil {
			return nil, err
		}
		return migrate.Write(vfs.OS(), t, version, f.byFiles, f.noDigest)
	}
	return nil, errors.Join(errors.New("no server has the last state yet"), err)
}
