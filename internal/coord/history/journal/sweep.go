package journal

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"gopherwood/internal/platform/vfs"
)

// rewriteFile is where a segment is rewritten.
const rewriteFile = "rewrite.tmp"

// sweep makes the files hold exactly the stored blocks, and then stores the ensemble's ID. Nothing may be written until it
// has succeeded: dropped history must not turn up again next to newer history, or under another ID.
func (w *writer) sweep() error {
	if w.suspended != nil {
		return w.suspended
	}
	for {
		a := w.held.agenda()
		if !a.unswept {
			if a.ensemble == w.ensemble {
				return nil
			}
			if err := w.storeIdentity(a.ensemble); err != nil {
				return err
			}
			w.ensemble = a.ensemble
			continue
		}
		w.held.setUnswept(false)
		if err := w.sweepOnce(); err != nil {
			w.held.setUnswept(true)
			return err
		}
	}
}

func (w *writer) sweepOnce() error {
	live := make(map[*segment][]*block, len(w.segments))
	for _, b := range w.held.agenda().stored {
		live[b.segment] = append(live[b.segment], b)
	}
	outdated := func(s *segment) bool { return len(live[s]) < s.blocks || s.blocks == 0 || s.hasJunk }
	if w.active != nil && outdated(w.active.segment) {
		w.finishActive()
	}
	w.segments = slices.DeleteFunc(w.segments, func(s *segment) bool { return len(live[s]) == 0 })
	if err := w.removeOthers(); err != nil { // first, to make room
		return err
	}
	for i, s := range w.segments {
		if !outdated(s) {
			continue
		}
		rewritten, err := w.rewrite(s, live[s], nil, map[place]place{})
		if errors.Is(err, errUnread) || vfs.IsOutOfDescriptors(err) {
			return fmt.Errorf("a history file is kept until it can be rewritten; to give it up, remove %s: %w",
				w.path(s.name), err)
		}
		if err != nil {
			w.held.dropSegment(s)
			w.held.countError()
			w.opts.Log.Warn("cannot rewrite a history file, so deleting it; the history has a gap", "file", w.path(s.name), "error", err)
			continue
		}
		w.segments[i] = rewritten
		w.held.setUnswept(true)
		break // the next round makes room first
	}
	return nil
}

// removeOthers deletes the journal's files that are not among its segments, oldest first.
func (w *writer) removeOthers() error {
	if err := w.makeDir(); err != nil {
		return err
	}
	if err := w.keepValueFiles(); err != nil {
		return err
	}
	keep := map[string]bool{identityFile: true}
	for _, s := range w.valueFiles {
		keep[s.name.String()+valuesSuffix] = true
	}
	for _, s := range w.segments {
		keep[s.name.String()] = true
	}
	return removeFiles(w.opts.FS, w.opts.Dir, keep)
}

// rewrite copies blocks into the next revision of s, which replaces it. It evicts the victims, and copies the values
// that have not moved yet. The blocks may begin with those of the previous segment, which is then superseded too.
func (w *writer) rewrite(s *segment, blocks []*block, victims []string, moved map[place]place) (*segment, error) {
	if slices.Contains(blocks, w.unread) { // so that a bad sector does not cost a copy in every round
		r := blockReader{fs: w.opts.FS, dir: w.opts.Dir}
		_, err := r.load(w.unread, nil, nil)
		if r.close(); errors.Is(err, errUnread) {
			return nil, err
		}
	}
	name, temporary := segmentName{s.name.number, s.name.revision + 1}, path.Join(w.opts.Dir, rewriteFile)
	out, err := createSegment(w.opts.FS, temporary, name)
	if err != nil {
		return nil, err
	}
	with, err := w.copyBlocks(out, blocks, victims, moved)
	out.written = nil
	if err = errors.Join(err, out.finish()); err != nil {
		return nil, err
	}
	if err := w.opts.FS.Rename(temporary, w.path(name)); err != nil {
		return nil, err
	}
	if err := w.opts.FS.SyncDir(w.opts.Dir); err != nil {
		return nil, err
	}
	w.held.replace(with)
	return out.segment, nil
}

// copyBlocks returns what replaces each block. After an eviction it merges blocks, and their last one stands for all.
func (w *writer) copyBlocks(
	out *segmentFile, blocks []*block, victims []string, moved map[place]place,
) (map[*block]*block, error) {
	r := blockReader{fs: w.opts.FS, dir: w.opts.Dir}
	defer r.close()
	copies := make(map[*block]*block, len(blocks))
	var last, open *block // the block that was loaded last, and its copy, which is not written yet
	flush := func() error {
		if open == nil {
			return nil
		}
		old := open.values
		if err := out.write(open, w.packer.pack(open, open.records), nil); err != nil {
			return err
		}
		for i := range old {
			moved[old[i].place] = open.values[i].place
		}
		copies[last], open = open, nil
		return nil
	}
	for _, b := range blocks {
		c, err := r.load(b, victims, moved)
		if errors.Is(err, errDamaged) {
			w.dropDamaged(b, err)
			continue
		}
		if err != nil {
			w.unread = b
			return nil, err
		}
		if open == nil || !open.absorb(c, w.opts.BlockBytes) {
			err = flush()
			open = c
		}
		last, copies[b] = b, nil
		if err == nil && victims == nil {
			err = flush()
		}
		if err != nil {
			return nil, err
		}
	}
	return copies, flush()
}

// removeFiles durably deletes the files of a journal, except some. Files that no journal makes are left alone.
func removeFiles(fsys vfs.FS, dir string, keep map[string]bool) error {
	files, err := fsys.List(dir)
	if err != nil {
		return err
	}
	// The ID goes last, so that no segment is ever left without it.
	if i := slices.Index(files, identityFile); i >= 0 {
		files = append(slices.Delete(files, i, i+1), identityFile)
	}
	for _, file := range files {
		ours := strings.HasSuffix(file, ".seg") || file == rewriteFile || strings.HasPrefix(file, identityFile)
		if !ours || keep[file] {
			continue
		}
		if err := fsys.Remove(path.Join(dir, file)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return fsys.SyncDir(dir)
}

// Remove deletes the journal in dir, which must not be open. A missing directory is not an error.
func Remove(fsys vfs.FS, dir string) error {
	if err := removeFiles(fsys, dir, nil); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("journal: remove: %w", err)
	}
	_ = fsys.Remove(dir) // it may be a mount point, or have somebody else's files
	return nil
}
