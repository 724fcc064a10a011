package sim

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
	epoch, until := a.viewEpoch, p.sim.now
	if a.rand.chance(p.sim.p.slowViews) {
		until += a.rand.about(second)
	}
	var wait func()
	wait = func() {
		switch {
		case a.viewEpoch != epoch:
			p.sim.stats.Apply.CanceledViews++
			a.release(s)
			canceled()
		case p.sim.now < until && !p.sim.calm:
			p.background(a.rand.about(5*pollUs), wait)
		default:
			write()
		}
	}
	p.background(a.rand.about(pollUs), wait)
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
	if p.node.CloseViews(); p.audit.views != 0 {
		p.sim.fail("server %d was stopped, and %d views are still open", p.srv.id, p.audit.views)
	}
}

// Export implements node.Applier.
func (a *applier) Export(s *node.Snapshot) {
	p := a.p
	p.sim.log(p.srv.id, "exports its state at %d for %d members", s.Meta.GetIndex(), uint64(len(s.Receivers)), 0)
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
	p.at(10, func() {
		p.expectError = err != nil && !errors.Is(err, errViewCanceled)
		p.node.Exported(s, size, err)
		if p.expectError = false; err != nil {
			return
		}
		p.sim.stats.Apply.Exports++
		for i, m := range s.Receivers {
			p.sendSnapshot(m, func() (vfs.File, error) { return files[i], nil })
		}
	})
}

// writeSnapshot writes a file that is still to be committed or detached.
func (p *process) writeSnapshot(s *node.Snapshot) (*raftlog.SnapshotWriter, error) {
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
func (p *process) fileRefused(err error) bool {
	return p.wantsSpace(err) || p.disk.troubled && errors.Is(err, errDisk)
}
