package transfer

import (
	"context"
	"errors"
	"io/fs"
	"syscall"
)

// dryRun is a destination that reports changes instead of making them. It fails for what can be known beforehand.
type dryRun struct {
	source, copies source
	report         *report
}

func (d dryRun) makeDir(ctx context.Context, e *entry) error {
	old, err := d.copies.lstat(ctx, e.to.path())
	if errors.Is(err, fs.ErrNotExist) {
		d.report.plan("copy", e.from)
		return nil
	}
	if err == nil && !old.mode.IsDir() {
		return notDirectory(e.to)
	}
	return err
}

func (d dryRun) create(ctx context.Context, e *entry) error {
	if old, err := d.copies.lstat(ctx, e.to.path()); err == nil && old.mode.IsDir() {
		return &fs.PathError{Op: "create", Path: e.to.path(), Err: syscall.EISDIR}
	}
	if e.mode.IsRegular() && !e.stream {
		f, err := d.source.open(ctx, e)
		if err != nil {
			return err
		}
		defer f.Close()
	}
	d.report.plan("copy", e.from)
	return d.setAttributes(ctx, e)
}

func (d dryRun) link(ctx context.Context, first, e *entry) error {
	one, _ := d.copies.lstat(ctx, first.to.path()) // it may not exist
	if other, err := d.copies.lstat(ctx, e.to.path()); err == nil && other.id == one.id && d.report.options.Resume {
		return nil
	}
	return d.create(ctx, e)
}

func (d dryRun) setAttributes(ctx context.Context, e *entry) error {
	return d.report.copyXattrs(ctx, e, d.source.xattrs(ctx, e), nil, false)
}

func (d dryRun) remove(_ context.Context, e *entry, _ location) error {
	if e.mode.IsDir() {
		d.report.plan("delete", e.from+"/")
	} else {
		d.report.plan("delete", e.from)
	}
	return nil
}
