package cutover

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/migration/migrate"
	"gopherwood/internal/coord/state"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/vfs"
)

// FilesOptions say which files a rollback writes.
type FilesOptions struct {
	FS       vfs.FS          // that has Dir; nil: the machine's
	Dir      string          // empty, absent, or the output of an earlier attempt
	Version  migrate.Version // of the ZooKeeper that will start on them
	NoDigest bool            // for a ZooKeeper with digest.enabled=false
	Gone     Gone            // servers that can't be asked whether they run
	DryRun   bool
}

// BackByFiles has the ensemble stop serving, and writes the files from which stock ZooKeepers start. It returns none
// after a dry run, or if ZooKeeper has already taken over from the files in the directory.
func (m *Migration) BackByFiles(ctx context.Context, o FilesOptions) (*migrate.Exported, error) {
	o.FS = cmp.Or(o.FS, vfs.OS())
	done, err := (&exporter{m, o, exportDir{o}}).run(ctx)
	return result(ctx, m, o.DryRun, done, err)
}

// exporter is one call of BackByFiles.
type exporter struct {
	*Migration
	FilesOptions
	dir exportDir
}

func (e *exporter) run(ctx context.Context) (*migrate.Exported, error) {
	earlier, err := e.dir.inspect()
	if err != nil {
		return nil, err
	}
	s, err := e.statusAfterCutover(ctx)
	if err == nil {
		err = e.Gone.check(oldLines(s), true)
	}
	switch {
	case err != nil:
		return nil, err
	case s.State == "following" && earlier != nil && !isPending(s) && !isCuttingOver(s):
		e.sayf("the rollback is already done: ZooKeeper is the source of truth")
		return nil, nil
	case s.State == "following" && !isPending(s):
		return nil, outOfOrder("there is nothing to roll back", s, s.Next())
	case earlier != nil && (s.State != "returned" || earlier.Zxid != parseZxid(s.Zxid)):
		return nil, usagef("--by-files %q has the files of an earlier rollback, which lack later writes; specify another directory", e.Dir)
	case earlier != nil:
		e.sayf("the files are already complete")
		return earlier, nil
	}
	if err := e.check(ctx, s); err != nil {
		return nil, err
	}
	if e.DryRun {
		e.endDryRun("write a backup, stop all service, and write the files")
		return nil, nil
	}
	if s.State != "returned" {
		if s, err = e.stop(ctx, s); err != nil {
			return nil, err
		}
	}
	return e.export(ctx, s)
}

// check runs the preflight checks.
func (e *exporter) check(ctx context.Context, s *adminserver.Migration) error {
	f := &findings{}
	e.checkBackups(f)
	checkKeeperExtensions(f, s)
	if err := e.dir.checkWritable(); err != nil {
		f.errorf("specify another directory", "--by-files %s can't be written: %v", e.Dir, err)
	}
	switch {
	case s.State == "returned":
	case s.Servers == "" && s.Former != "":
		checkFormerStopped(f, e.look(ctx, &adminserver.Migration{Servers: s.Former}, ""))
	default:
		checkAllStopped(f, e.look(ctx, s, e.Gone))
	}
	if s.State != "returned" && s.CanFollow {
		r, err := e.callRoll(ctx, s)
		if err != nil {
			return err
		}
		checkProvable(f, s, r)
	}
	return e.verdict(ctx, f)
}

// checkAllStopped reports the old servers that may still serve their own data.
func checkAllStopped(f *findings, servers oldServers) {
	if len(servers) == 0 {
		f.unverifiedf("make sure that none runs", "whether the old servers are stopped: this ensemble does not know their addresses")
	}
	for _, z := range servers {
		switch {
		case z.runs():
			f.errorf("stop all old servers first: they start again on the files", "old server %v is running", z)
		case z.mayRun():
			f.errorf("if it is stopped for certain, pass --gone "+joinIDs([]uint64{z.ID}), "old server %v can't be reached, and may be running", z)
		}
	}
}

// checkFormerStopped is checkAllStopped after migrate finish, when the hosts may be gone for good.
func checkFormerStopped(f *findings, servers oldServers) {
	for _, z := range servers {
		switch {
		case z.runs():
			f.errorf("stop it first; if its address belongs to another ensemble now, delete the file "+adminserver.OldServersFile+" in each data directory here",
				"old server %v is running", z)
		case z.mayRun():
			f.unverifiedf("make sure that it does not run", "whether old server %v is stopped: it can't be reached", z)
		}
	}
}

// stop writes a backup, and has the ensemble stop serving.
func (e *exporter) stop(ctx context.Context, s *adminserver.Migration) (*adminserver.Migration, error) {
	size, err := e.backUp(ctx, s)
	if err != nil {
		return nil, err
	}
	if err := e.dir.checkSpace(size * int64(max(1, len(s.Members)))); err != nil {
		return nil, err
	}
	switch s.State { // check has seen all old servers stopped, so the ensemble may lead
	case "elected":
		_, err = e.step(ctx, "/switch", switchQuery(electionWait, Gone(joinIDs(oldLines(s).IDs()))), isLeading)
	case "following": // a rollback by reconfig is pending
		_, err = e.step(ctx, "/lead", nil, isLeading)
	}
	if err != nil {
		return nil, err
	}
	return e.stopServing(ctx)
}

// export writes the final state, whose zxid s has, to the backup and to the files.
func (e *exporter) export(ctx context.Context, s *adminserver.Migration) (*migrate.Exported, error) {
	var t *tree.Tree
	err := e.saveBackup(ctx, s, func(from Member, w io.Writer) (err error) {
		if t, err = readState(ctx, from, w); err == nil && t.LastZxid() != parseZxid(s.Zxid) {
			err = fmt.Errorf("it ends with transaction 0x%x instead of %s", t.LastZxid(), s.Zxid)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return e.dir.write(t)
}

// readState loads a member's backup, and copies it to w on the way.
func readState(ctx context.Context, from Member, w io.Writer) (*tree.Tree, error) {
	pr, pw := io.Pipe()
	fetched := make(chan error, 1)
	go func() {
		err := from.Backup(ctx, io.MultiWriter(w, pw))
		pw.CloseWithError(err)
		fetched <- err
	}()
	t, err := migrate.ReadBackup(pr, state.TreeOptions)
	if err == nil {
		_, err = io.Copy(io.Discard, pr)
	}
	pr.CloseWithError(err)
	if failed := <-fetched; failed != nil {
		return nil, failed
	}
	return t, err
}
