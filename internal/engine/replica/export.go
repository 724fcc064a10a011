package replica

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"gopherwood/internal/engine/node"
	"gopherwood/internal/platform/vfs"
)

// exporter writes full copies of a Durable state machine for lagging members and for backups, and of any other for
// a backup after its directory was deleted. A copy is a snapshot file without a name: its space is free again when its
// last reader closes it. The type belongs to the loop goroutine.
type exporter struct {
	r       *Replica
	backups []*exportRequest // that wait for an export to begin
	writes  atomic.Uint64    // to exports that a member waits for; any goroutine
}

// exportRequest is a backup's wait for an export.
type exportRequest struct {
	ctx   context.Context
	index uint64 // that the export has to reach
	got   chan exportResult
}

type exportResult struct {
	file vfs.File // the receiver's to close
	err  error
}

// open returns a snapshot file of the present state, or of a later one. Any goroutine.
func (e *exporter) open(ctx context.Context) (vfs.File, error) {
	r := e.r
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	request := &exportRequest{ctx: ctx, got: make(chan exportResult)}
	err := r.poll(ctx, func() error {
		if r.node == nil {
			return errNotFormed
		}
		if request.index, _ = r.node.Applied(); request.index <= node.BootstrapIndex {
			return errNothingApplied
		}
		e.backups = append(slices.DeleteFunc(e.backups, (*exportRequest).abandoned), request)
		e.request()
		return nil
	})
	if err != nil {
		return nil, err
	}
	select {
	case got := <-request.got:
		return got.file, got.err
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-r.ctx.Done():
		return nil, ErrClosed
	}
}

func (e *exporter) request() {
	if s := e.r.node.RequestExport(); s != nil {
		e.Export(s)
	}
}

func (q *exportRequest) abandoned() bool { return q.ctx.Err() != nil }

// deliver hands the result over, unless nobody waits any more.
func (q *exportRequest) deliver(result exportResult) {
	select {
	case q.got <- result:
	case <-q.ctx.Done():
		if result.file != nil {
			result.file.Close() // it was only to be read
		}
	}
}

// Export implements node.Applier. It is not paced: the view holds on to the database's resources.
func (e *exporter) Export(s *node.Snapshot) {
	r := e.r
	var backups []*exportRequest
	e.backups = slices.DeleteFunc(e.backups, func(q *exportRequest) bool {
		if q.index <= s.Meta.GetIndex() {
			backups = append(backups, q)
		}
		return q.index <= s.Meta.GetIndex()
	})
	w := r.snapshotWriter()
	w.paced = false
	w.wanted = func() bool {
		if e.awaited(s) {
			// A commit may be waiting for the view, as bbolt's does to grow its file. A transfer of leadership would make
			// this export useless, and the next leader's would fare no better.
			e.writes.Add(1)
			return true
		}
		return slices.ContainsFunc(backups, func(q *exportRequest) bool { return !q.abandoned() })
	}
	r.tasks.Go(func() {
		files, err := e.write(s, w, len(backups)+len(s.Receivers))
		for i, q := range backups {
			if err != nil {
				q.deliver(exportResult{err: err})
			} else {
				q.deliver(exportResult{file: files[i]})
			}
		}
		if err != nil {
			r.call(func() { r.node.Exported(s, 0, err) }, nil)
			return
		}
		e.send(s, w.written, files[len(backups):])
	})
}

// awaited reports whether members wait for the export. They accept it only in the term in which it was begun. Any goroutine.
func (e *exporter) awaited(s *node.Snapshot) bool {
	return len(s.Receivers) > 0 && s.Receivers[0].GetTerm() == e.r.published.status.Load().Leadership.Term
}

// write returns the file, opened once for each of its readers.
func (e *exporter) write(s *node.Snapshot, w *snapshotWriter, readers int) ([]vfs.File, error) {
	began := time.Now()
	file, err := w.write(s, e.r.dir.Log.CreateExport)
	if err != nil {
		return nil, err
	}
	files, err := file.Detach(readers)
	if err == nil {
		e.r.log.Info("state exported", "index", s.Meta.GetIndex(), "bytes", w.written, "took", time.Since(began).Round(time.Millisecond))
	}
	return files, err
}

// send has an export streamed to its receivers, each of which has a file.
func (e *exporter) send(s *node.Snapshot, bytes int64, files []vfs.File) {
	r := e.r
	r.call(func() {
		r.node.Exported(s, bytes, nil)
		for i, m := range s.Receivers {
			r.sendSnapshot(m, func() (vfs.File, error) {
				if !e.awaited(s) {
					return nil, errors.Join(errTermOver, files[i].Close())
				}
				return files[i], nil
			})
		}
	}, func() {
		for _, f := range files {
			f.Close() // it was only to be read
		}
	})
}
