package engine

import (
	"errors"
	"slices"

	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/raftlog"
	"gopherwood/internal/platform/vfs"
)

// This file is the applier's handling of views: snapshots that a job has taken, and exports.

var errViewCanceled = errors.New("sim: the view was canceled")

// CancelViews implements node.Applier.
func (a *applier) CancelViews() { a.viewEpoch++ }

// hold keeps a view open, at times for seconds, and then has it written. A writer notices CancelViews only after a while.
func (a *applier) hold(s *node.Snapshot, write, canceled func()) {
	p := a.p
	a.writing = append(a.writing, s)
	epoch, until := a.viewEpoch, p.sim.Now
	if a.rand.Chance(p.sim.Params.SlowViews) {
		until += a.rand.About(second)
	}
	var wait func()
	wait = func() {
		switch {
		case a.viewEpoch != epoch:
			p.sim.Stats.Apply.CanceledViews++
			a.release(s)
			canceled()
		case p.sim.Now < until && !p.sim.Calm:
			p.Background(a.rand.About(5*pollUs), wait)
		default:
			write()
		}
	}
	p.Background(a.rand.About(pollUs), wait)
}

// release is the writer's last step. Without an applier the node closes the view.
func (a *applier) release(s *node.Snapshot) {
	if a != nil {
		a.writing = slices.DeleteFunc(a.writing, func(w *node.Snapshot) bool { return w == s })
		s.Release()
	}
}

// closeViews ends the writers after the node has stopped. No view may be left.
func (a *applier) closeViews() {
	p := a.p
	for len(a.writing) > 0 {
		a.release(a.writing[0])
	}
	if p.Node.CloseViews(); p.audit.views != 0 {
		p.sim.Fail("server %d was stopped, and %d views are still open", p.Server.ID, p.audit.views)
	}
}

// Export implements node.Applier.
func (a *applier) Export(s *node.Snapshot) {
	p := a.p
	p.sim.Log(p.Server.ID, "exports its state at %d for %d members", s.Meta.GetIndex(), uint64(len(s.Receivers)), 0)
	a.hold(s, func() {
		files, size, err := a.writeExport(s)
		if err != nil && !p.fileRefused(err) && !p.ioDone("write an export", err) {
			return
		}
		a.exported(s, files, size, err)
	}, func() { a.exported(s, nil, 0, errViewCanceled) })
}

// writeExport returns the file, opened once for each receiver.
func (a *applier) writeExport(s *node.Snapshot) (files []vfs.File, size int64, err error) {
	defer a.release(s)
	w, err := a.p.writeSnapshot(s)
	if err == nil {
		files, err = w.Detach(len(s.Receivers))
	}
	if len(files) > 0 {
		size, err = files[0].Size()
	}
	return files, size, err
}

func (a *applier) exported(s *node.Snapshot, files []vfs.File, size int64, err error) {
	p := a.p
	p.At(10, func() {
		p.expectError = err != nil && !errors.Is(err, errViewCanceled)
		p.Node.Exported(s, size, err)
		if p.expectError = false; err != nil {
			return
		}
		p.sim.Stats.Apply.Exports++
		for i, m := range s.Receivers {
			p.sendSnapshot(m, func() (vfs.File, error) { return files[i], nil })
		}
	})
}

// writeSnapshot writes a file that is still to be committed or detached.
func (p *Process) writeSnapshot(s *node.Snapshot) (*raftlog.SnapshotWriter, error) {
	w, err := p.log.CreateSnapshot(s.Meta)
	if err != nil {
		return nil, err
	}
	if err := s.Write(w); err != nil {
		return nil, errors.Join(err, w.Abort())
	}
	return w, nil
}

// fileRefused reports whether a snapshot file failed because of a fault that the process survives.
func (p *Process) fileRefused(err error) bool {
	return p.wantsSpace(err) || p.disk.troubled && errors.Is(err, errDisk)
}
