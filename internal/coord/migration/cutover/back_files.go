package cutover

import (
	"context"
	"fmt"
	"io"

	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/migration/migrate"
	"gopherwood/internal/coord/state"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/treerecovery"
)

// BackByFiles has the ensemble stop serving, and writes the files from which stock ZooKeepers start. It returns none
// after a dry run, or if ZooKeeper has already taken over from the files in the directory.
func (m *Migration) BackByFiles(ctx context.Context) (*migrate.Exported, error) {
	return result(ctx, m, m.rollBackByFiles)
}

func (m *Migration) rollBackByFiles(ctx context.Context) (*migrate.Exported, error) {
	earlier, err := m.Files.inspect()
	if err != nil {
		return nil, err
	}
	s, err := m.statusAfterCutover(ctx)
	if err == nil {
		err = m.Gone.check(oldLines(s), true)
	}
	switch {
	case err != nil:
		return nil, err
	case s.State == "following" && earlier != nil && !isPending(s) && !isCuttingOver(s):
		m.sayf("the rollback is already done: ZooKeeper is the source of truth")
		return nil, nil
	case s.State == "following" && !isPending(s):
		return nil, outOfOrder("there is nothing to roll back", s, s.Next())
	case earlier != nil && (s.State != "returned" || earlier.Zxid != parseZxid(s.Zxid)):
		return nil, usagef("--by-files %q has the files of an earlier rollback, which lack later writes; specify another directory", m.Files.Dir)
	case earlier != nil:
		m.sayf("the files are already complete")
		return earlier, nil
	}
	if err := m.checkExport(ctx, s); err != nil {
		return nil, err
	}
	if m.DryRun {
		m.endDryRun("write a backup, stop all service, and write the files")
		return nil, nil
	}
	if s.State != "returned" {
		if s, err = m.stopForExport(ctx, s); err != nil {
			return nil, err
		}
	}
	return m.export(ctx, s)
}

// checkExport runs the preflight checks.
func (m *Migration) checkExport(ctx context.Context, s *adminserver.Migration) error {
	f := &findings{}
	m.checkBackups(f)
	checkKeeperExtensions(f, s)
	if err := checkWritable(m.Files.FS, m.Files.nearest()); err != nil {
		f.errorf("specify another directory", "--by-files %s can't be written: %v", m.Files.Dir, err)
	}
	switch {
	case s.State == "returned":
	case s.Servers == "" && s.Former != "":
		checkFormerStopped(f, m.look(ctx, &adminserver.Migration{Servers: s.Former}, ""))
	default:
		checkAllStopped(f, m.look(ctx, s, m.Gone))
	}
	if s.State != "returned" && s.CanFollow {
		r, err := m.callRoll(ctx, s)
		if err != nil {
			return err
		}
		checkProvable(f, s, r)
	}
	return m.verdict(ctx, f)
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

// stopForExport writes a backup, and has the ensemble stop serving.
func (m *Migration) stopForExport(ctx context.Context, s *adminserver.Migration) (*adminserver.Migration, error) {
	size, err := m.backUp(ctx, s)
	if err != nil {
		return nil, err
	}
	if err := m.Files.checkSpace(size * int64(max(1, len(s.Members)))); err != nil {
		return nil, err
	}
	switch s.State { // checkExport has seen all old servers stopped, so the ensemble may lead
	case "elected":
		_, err = m.step(ctx, "/switch", switchQuery(electionWait, Gone(joinIDs(oldLines(s).IDs()))), isLeading)
	case "following": // a rollback by reconfig is pending
		_, err = m.step(ctx, "/lead", nil, isLeading)
	}
	if err != nil {
		return nil, err
	}
	return m.stopServing(ctx)
}

// export writes the final state, whose zxid s has, to the backup and to the files.
func (m *Migration) export(ctx context.Context, s *adminserver.Migration) (*migrate.Exported, error) {
	var t *tree.Tree
	err := m.saveBackup(ctx, s, func(from Member, w io.Writer) (err error) {
		if t, err = readState(ctx, from, w); err == nil && t.LastZxid() != parseZxid(s.Zxid) {
			err = fmt.Errorf("it ends with transaction 0x%x instead of %s", t.LastZxid(), s.Zxid)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return m.Files.write(t)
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
	t, err := treerecovery.ReadBackup(pr, state.TreeOptions)
	if err == nil {
		_, err = io.Copy(io.Discard, pr)
	}
	pr.CloseWithError(err)
	if failed := <-fetched; failed != nil {
		return nil, failed
	}
	return t, err
}
