package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"golang.org/x/sync/semaphore"

	"gopherwood/ark"
	"gopherwood/internal/platform/concurrent"
)

// destination is the file system that is written. Its methods are called concurrently, for different entries.
type destination interface {
	// makeDir ensures that e is a directory, not a link to one, and that it can be filled.
	makeDir(ctx context.Context, e *entry) error
	// create copies anything but a directory, atomically replacing anything but a directory.
	create(ctx context.Context, e *entry) error
	// link makes e a hard link to first, replacing as create does.
	link(ctx context.Context, first, e *entry) error
	// setAttributes updates an existing directory or regular file.
	setAttributes(ctx context.Context, e *entry) error
	// remove deletes a file or a tree at e.to. Then it gives that name to successor, unless that is zero.
	remove(ctx context.Context, e *entry, successor location) error
}

// copier runs one copy, in three phases: directories and files, then further names of hard-linked files, then the
// attributes of directories, which the other phases would change or be hindered by.
type copier struct {
	source      source
	destination destination
	copies      source // reads the destination
	options     Options
	report      *report
	workers     sync.WaitGroup
	slots       *semaphore.Weighted // a small file takes one

	// Owned by the goroutine that calls run.
	firstNames map[fileID]*entry // of files with several
	links      []*entry          // their other names
	dirs       []*entry          // parents before children
	top        entry             // the directory that the present source is copied to
	pruner     *pruner           // nil without Options.Delete
}

// newCopier returns a copier that still needs its destination, and the context of the copy, which ends with
// report.stop.
func newCopier(ctx context.Context, client *ark.Client, from, to source, o Options) (context.Context, *copier) {
	ctx, stop := context.WithCancel(ctx)
	r := &report{options: o, stop: stop, progress: cmp.Or(o.Progress, &Progress{})}
	r.probe = func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, probeTimeout)
		defer cancel()
		_, err := client.Stat(ctx, "/")
		return err
	}
	c := &copier{source: from, copies: to, options: o, report: r, firstNames: make(map[fileID]*entry)}
	c.slots = semaphore.NewWeighted(smallFilesAtOnce)
	return ctx, c
}

func (c *copier) run(ctx context.Context, roots []entry) {
	if c.options.DryRun {
		c.destination = dryRun{c.source, c.copies, c.report}
	}
	if c.options.Progress != nil {
		stop := concurrent.Start(func(ctx context.Context) {
			measure(ctx, c.source, c.options.Follow, roots, c.report.progress)
		})
		defer stop()
	}
	w := walker{
		source: c.source, follow: c.options.Follow,
		visit: func(e *entry) bool { return c.visit(ctx, e) },
		fail:  func(name string, err error) { c.report.fail(ctx, name, err) },
	}
	taken := make(map[location]*entry)
	for _, root := range roots {
		if other := taken[root.to]; other != nil {
			if !root.mode.IsDir() && other.id != root.id {
				w.fail(root.from, fmt.Errorf("skipped: it would overwrite the copy of %s", other.from))
				continue
			}
			c.finish(ctx) // directories are merged in the order of the arguments
		}
		taken[root.to] = &root
		w.walk(ctx, &root, nil)
	}
	c.finish(ctx)
	if c.pruner != nil {
		c.pruner.prune(ctx)
	}
}

func (c *copier) visit(ctx context.Context, e *entry) (descend bool) {
	if c.pruner != nil {
		if err := c.pruner.keep(e); err != nil {
			c.report.fail(ctx, e.from, err)
			return false
		}
	}
	switch {
	case ctx.Err() != nil:
	case e.mode.IsDir():
		err := c.enter(ctx, e)
		if err != nil {
			c.report.fail(ctx, e.from, fmt.Errorf("skipped with its contents: %w", err))
		}
		return err == nil
	case c.firstNames[e.id] != nil:
		c.links = append(c.links, e)
	default:
		if e.links > 1 && !e.stream {
			c.firstNames[e.id] = e
		}
		c.start(ctx, e, func() error { return c.copyFile(ctx, e) })
	}
	return false
}

// enter prepares the copy of a directory for its contents.
func (c *copier) enter(ctx context.Context, e *entry) error {
	if e.to.rel != "" && isSameFile(e, &c.top) {
		return errors.New("it is the destination; copy to a directory outside the source")
	}
	if err := c.destination.makeDir(ctx, e); err != nil {
		return err
	}
	if e.to.rel == "" {
		c.top.from = e.to.path()
		c.top.metadata, _ = c.copies.lstat(ctx, e.to.path()) // a dry run has not made it
	}
	if c.dirs = append(c.dirs, e); c.pruner != nil {
		c.pruner.list(ctx, e)
	}
	return nil
}

// finish completes everything that has been visited.
func (c *copier) finish(ctx context.Context) {
	c.workers.Wait()
	for _, e := range c.links {
		first := c.firstNames[e.id]
		c.start(ctx, e, func() error { return c.link(ctx, first, e) })
	}
	c.workers.Wait()
	for _, e := range slices.Backward(c.dirs) {
		if ctx.Err() == nil {
			c.report.fail(ctx, e.from, c.destination.setAttributes(ctx, e))
		}
	}
	c.links, c.dirs = nil, nil
	clear(c.firstNames)
}

// start waits for a free worker, and has it copy e.
func (c *copier) start(ctx context.Context, e *entry, work func() error) {
	slots := int64(1)
	if e.size > smallBytes || e.stream {
		slots = smallFilesAtOnce / filesAtOnce
	}
	if c.slots.Acquire(ctx, slots) != nil {
		return
	}
	c.report.running.Add(1)
	c.workers.Go(func() {
		defer c.slots.Release(slots)
		defer c.report.running.Add(-1)
		err := work()
		e.copied = err == nil
		c.report.progress.Files.Add(1)
		c.report.fail(ctx, e.from, err)
	})
}

func (c *copier) copyFile(ctx context.Context, e *entry) error {
	if c.options.Resume && (e.mode.IsRegular() || e.target != "") && !e.stream {
		old, err := c.copies.lstat(ctx, e.to.path())
		if timedOut(err) {
			return err
		}
		same := old.mode.Type() == e.mode.Type() && old.size == e.size && old.target == e.target
		if err == nil && same && old.modified.Equal(e.modified) {
			c.report.progress.Bytes.Add(e.size)
			if old.mode == e.mode && old.uid == e.uid && old.gid == e.gid && !e.hasXattrs && !old.hasXattrs {
				return nil
			}
			if e.mode.IsRegular() {
				return c.destination.setAttributes(ctx, e)
			}
		}
	}
	err := c.destination.create(ctx, e)
	if err == nil && e.size > 0 {
		c.report.dataCopied()
	}
	return err
}

// link falls back to a separate copy, so that the data arrive in any case.
func (c *copier) link(ctx context.Context, first, e *entry) error {
	if !first.copied {
		return c.copyFile(ctx, e)
	}
	linkErr := c.destination.link(ctx, first, e)
	if linkErr == nil || timedOut(linkErr) {
		c.report.progress.Bytes.Add(e.size)
		return linkErr
	}
	if err := c.copyFile(ctx, e); err != nil {
		return err
	}
	return fmt.Errorf("copied, but not as a hard link to %s: %w", first.to.path(), linkErr)
}
