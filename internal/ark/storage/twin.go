package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/vfs"
)

// copyFile marks a disk that was started beside its original. Without it, a service manager's restarts would have the
// copy take the original's place as soon as that restarts.
const copyFile = "COPY"

// twins keeps two processes from serving with one server ID.
type twins struct {
	s          *Server
	identified atomic.Uint64 // how often this process has said who it is
}

// identify reports whether another process answers at addr as this server, or has the port and is stalled.
func (t *twins) identify(ctx context.Context, addr string) (answers, stalled bool) {
	ctx, cancel := context.WithTimeout(ctx, goneAfter)
	defer cancel()
	var id wire.Identity
	before := t.identified.Load()
	if _, err := t.s.cfg.Router.Link(addr).Call(ctx, wire.KindIdentify, nil, nil, &id, nil); err != nil {
		timedOut := errors.Is(err, context.DeadlineExceeded) || errors.Is(err, wire.ErrSilent)
		return false, timedOut && !errors.Is(err, wire.ErrNotSent)
	}
	return id.FileSystem == t.s.fileSystem && id.Server == t.s.cfg.Server && t.identified.Load() == before, false
}

// check refuses to join if that would displace a running server, now or at an earlier start.
func (t *twins) check(ctx context.Context, f *topology.Cluster) error {
	cfg := &t.s.cfg
	other, _ := f.Server(cfg.Server)
	for _, d := range t.registeredDisks(f) {
		if _, err := d.fs.Stat(filepath.Join(d.dir, copyFile)); err == nil {
			return errCopy(d)
		}
	}
	if answers, _ := t.identify(ctx, cfg.Addr); answers {
		return t.refuse(f, cfg.Addr)
	}
	for until := time.Now().Add(goneAfter); t.hasMoved(f); {
		if runs, err := t.runsAt(ctx, other.Addr); err != nil || !runs {
			return err
		}
		if time.Now().After(until) {
			return t.refuse(f, other.Addr)
		}
		if !concurrent.Sleep(ctx, heartbeatInterval) {
			return ctx.Err()
		}
	}
	return nil
}

// watch stops a server whose address leads to another process, as when a clone was started before its original.
func (t *twins) watch() {
	for s := t.s; s.sleep(twinCheckEvery); {
		if answers, _ := t.identify(s.ctx, s.cfg.Addr); answers {
			f, _ := s.cfg.Router.Cluster()
			s.replaced.Store(new(t.refuse(&f, s.cfg.Addr)))
			return
		}
	}
}

// hasMoved reports whether this server is registered at another address.
func (t *twins) hasMoved(f *topology.Cluster) bool {
	other, _ := f.Server(t.s.cfg.Server)
	return other.Addr != "" && other.Addr != t.s.cfg.Addr
}

// runsAt reports whether the leader hears from this server ID, or a process with it answers at addr. A new leader has
// not heard from anybody yet.
func (t *twins) runsAt(ctx context.Context, addr string) (bool, error) {
	s, w := t.s, &wire.Status{}
	if err := s.cfg.Router.CallLeader(ctx, wire.KindStatus, nil, w); err != nil {
		return false, err
	}
	i := slices.IndexFunc(w.Cluster.Servers, func(o topology.Server) bool { return o.ID == s.cfg.Server })
	if i >= 0 && w.Seen[i].AgoMs >= 0 && w.Seen[i].AgoMs <= goneAfter.Milliseconds()/2 {
		return true, nil
	}
	if len(t.registeredDisks(&w.Cluster)) == 0 { // empty disks may replace a server that is hung or cut off
		return false, nil
	}
	answers, stalled := t.identify(ctx, addr)
	return answers || stalled, nil
}

// checkCurrent refuses to move a server whose disks have all been used elsewhere since they were copied.
func (t *twins) checkCurrent(f *topology.Cluster, marks map[uint64]uint64) error {
	disks := t.registeredDisks(f)
	isCurrent := func(d *disk) bool { return !d.isBehind(f, marks[d.number]) || d.generation == 1 }
	if !t.hasMoved(f) || len(disks) == 0 || slices.ContainsFunc(disks, isCurrent) {
		return nil
	}
	other, _ := f.Server(t.s.cfg.Server)
	return fmt.Errorf("server %d has run at %s since these disks were copied: start that one, copy its disks again, "+
		"or replace it with empty directories; if its disks are lost, and this copy is needed, start it once with "+
		"--address %[2]s --listen %s", other.ID, other.Addr, t.s.cfg.Addr)
}

// registeredDisks are the working disks that have the number of one of the registered server's.
func (t *twins) registeredDisks(f *topology.Cluster) []*disk {
	known, _ := f.Server(t.s.cfg.Server)
	return slices.DeleteFunc(slices.Clone(t.s.disks), func(d *disk) bool {
		return d.Err() != nil || !slices.Contains(known.Disks, d.number)
	})
}

func (t *twins) refuse(f *topology.Cluster, addr string) error {
	remedy := errors.New("stop that one, or give this one a different ID")
	if disks := t.registeredDisks(f); len(disks) > 0 {
		d := disks[0]
		remedy = cmp.Or(vfs.WriteFile(d.fs, filepath.Join(d.dir, copyFile), nil), errCopy(d))
	}
	return fmt.Errorf("server %d is running at %s: %w", t.s.cfg.Server, addr, remedy)
}

func errCopy(d *disk) error {
	return fmt.Errorf("the disk in %s was started while another copy of it was serving; to move the server here, stop "+
		"the other one, and copy its disks again or start with empty ones; for a staging cluster, correct --masters "+
		"and --address, and remove %s", d.dir, filepath.Join(d.dir, copyFile))
}
