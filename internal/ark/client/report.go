package client

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"slices"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// Unreported reports whether there are acknowledged writes that have not been reported to the metadata servers.
func (f *File) Unreported() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.unreported) > 0
}

// Sync reports the length and the written ranges to the metadata servers, and applies set. It sends no data:
// acknowledged writes are already durable.
func (f *File) Sync(ctx context.Context, set *namespace.Update) error { return f.report(ctx, set, 0) }

// Close is Sync and StopWriting in one command. The caller must still call Release.
func (f *File) Close(ctx context.Context) error {
	f.mu.Lock()
	uncertain := f.uncertain || f.end > f.boundLocked()
	f.mu.Unlock()
	if uncertain { // the chunks have to be measured or trimmed
		defer f.StopWriting()
		return f.Sync(ctx, nil)
	}
	return f.report(ctx, nil, wire.Closes)
}

// report implements Sync and Close. Ranges that do not fit into one command are sent first, without the length.
func (f *File) report(ctx context.Context, set *namespace.Update, flags wire.Flags) error {
	return f.asWriter(ctx, func(s *session) (*wire.Result, error) {
		cmd, covered := f.buildReport(set, flags)
		for ; len(cmd.Written) > wire.MaxRanges; cmd.Written = cmd.Written[wire.MaxRanges:] {
			part := *cmd
			part.Length, part.Written, part.Set, part.Flags = 0, cmd.Written[:wire.MaxRanges], nil, cmd.Flags&^wire.Closes
			if d, err := f.c.doInSession(ctx, s, &part); err != nil {
				return d, err
			}
		}
		d, err := f.c.doInSession(ctx, s, cmd)
		if flags&wire.Closes != 0 && (err == nil || errors.Is(err, ErrUnknown)) { // see resolveLater
			f.writer.Store(nil)
			f.abandoned.Store(err != nil)
		}
		if err == nil && len(d.Files) > 0 {
			f.finishReport(d, covered)
		}
		return d, err
	})
}

// boundLocked returns the greatest length that may be reported; see Buffered.
func (f *File) boundLocked() int64 {
	return max(f.attr.Length, f.completeEnd)
}

// buildReport returns the command that reports what has been written, and the last write and the offset that it covers.
func (f *File) buildReport(set *namespace.Update, flags wire.Flags) (*wire.Command, extent) {
	f.mu.Lock()
	defer f.mu.Unlock()
	covered := extent{min(f.end, f.boundLocked()), f.writes}
	if len(f.unreported) > 0 {
		flags |= wire.Edited
	}
	cmd := &wire.Command{
		Op: wire.OpSync, Inode: f.id, Length: covered.end, Truncations: f.truncations,
		Set: set, Flags: flags,
	}
	for _, index := range slices.Sorted(maps.Keys(f.unreported)) {
		r := f.span(index, 0, f.unreported[index].end)
		if r.End = min(r.End, covered.end); r.Start >= r.End {
			break
		}
		if n := len(cmd.Written); n > 0 && cmd.Written[n-1].End == r.Start {
			cmd.Written[n-1].End = r.End
		} else {
			cmd.Written = append(cmd.Written, r)
		}
	}
	return cmd, covered
}

// finishReport processes the reply to a report.
func (f *File) finishReport(d *wire.Result, covered extent) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.observeOwnLocked(d)
	f.end = 0
	for index, e := range f.unreported {
		if e.write <= covered.write && f.span(index, 0, e.end).End <= covered.end {
			delete(f.unreported, index)
		} else {
			f.end = max(f.end, f.span(index, 0, e.end).End)
		}
	}
	f.completeEnd = min(f.completeEnd, f.end)
}

// Extend grows the file to at least length.
func (f *File) Extend(ctx context.Context, length int64) error {
	if err := f.unshare(ctx); err != nil {
		return err
	}
	return f.asWriter(ctx, func(s *session) (*wire.Result, error) {
		f.mu.Lock()
		cmd := &wire.Command{Op: wire.OpSync, Inode: f.id, Truncations: f.truncations, Length: length, Flags: wire.Edited}
		f.mu.Unlock()
		d, err := f.c.doInSession(ctx, s, cmd)
		if err == nil {
			f.mu.Lock()
			defer f.mu.Unlock()
			f.observeOwnLocked(d)
		}
		return d, err
	})
}

// asWriter sends a command that carries the truncation stamp, and retries while that stamp is out of date.
func (f *File) asWriter(ctx context.Context, send func(*session) (*wire.Result, error)) error {
	for {
		s := f.writer.Load()
		if s == nil {
			return fs.ErrInvalid
		}
		leave, err := f.enter(ctx)
		if err != nil {
			return err
		}
		d, err := send(s)
		if leave(); !errors.Is(err, namespace.Behind) || len(d.Files) == 0 {
			return err
		}
		f.Observe(d.Files[0])
	}
}
