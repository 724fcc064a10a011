package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"time"

	"gopherwood/internal/platform/vfs"
)

// probe is a file that shows that both mounts work.
var probe = fileSet{name: "probe", dirs: 1, count: 1, bytes: pageBytes}

// bench is a job under way, inside its sandbox.
type bench struct {
	job
	stage          *stage
	writer, reader string   // the mount points
	mounts         []*mount // the writer's and the reader's; the disk has none
	ark            *gopherwood
	socket         string // for Ark's Python package; empty: Python reads through the mount

	buffers [mountThreads][]byte
	written map[fileSet]int // how many files of a set this job has written
	archive []byte
	cache   valueCache // of the current workload, if it has one
	workers []pythonWorker
}

func newBench(j job) *bench {
	b := &bench{
		job:     j,
		stage:   &stage{dir: filepath.Join(j.Dir, "data"), profiles: j.Profiles},
		writer:  filepath.Join(j.Dir, "writer"),
		reader:  filepath.Join(j.Dir, "reader"),
		written: make(map[fileSet]int),
	}
	for i := range b.buffers {
		b.buffers[i] = vfs.AlignedBuffer(blockBytes)
		clear(b.buffers[i]) // so that no workload pays for the page faults
	}
	return b
}

// run carries out the job. A workload that fails does not keep the others from running.
func (b *bench) run(ctx context.Context, report func(result) error) error {
	// Go would otherwise start a thread's system call only once it has noticed that others are blocked in theirs.
	runtime.GOMAXPROCS(mountThreads + runtime.NumCPU())
	rows, err := selectWorkloads(b.Sizes, b.Rows)
	if err != nil {
		return err
	}
	if err := b.start(ctx); err != nil {
		return b.stage.explain(fmt.Errorf("start: %w", err))
	}
	for i := 0; i < len(rows) && ctx.Err() == nil; i++ {
		w := &rows[i]
		var failed error
		switch {
		case b.Round > 0:
			failed = b.measure(ctx, w, i > 0 && w.readOnly, report)
		case w.cache:
			failed = b.fillCache(ctx, w)
		default:
			failed = b.provide(ctx, w)
		}
		if failed != nil {
			err = errors.Join(err, fmt.Errorf("%s: %w", w.name, failed))
		}
	}
	if err != nil {
		err = b.stage.explain(err)
	}
	return errors.Join(err, b.stop())
}

func (b *bench) start(ctx context.Context) error {
	if err := os.MkdirAll(b.stage.dir, 0o755); err != nil {
		return err
	}
	ctx, cancel := context.WithCancelCause(ctx) // not canceled after a timely start: Ark's client lives as long as it
	defer time.AfterFunc(startTime, func() { cancel(fmt.Errorf("not ready after %v", startTime)) }).Stop()
	if err := mountableNamed(b.System).start(b, ctx); err != nil {
		return err
	}
	err := retry(ctx, func() error {
		return errors.Join(os.MkdirAll(b.writer+probe.dir(0), 0o755), probe.writeFile(b.writer, 0, true))
	})
	if err != nil {
		return err
	}
	return b.awaitReader(ctx)
}

// mountTwice starts both mounts. complete sets the command of each.
func (b *bench) mountTwice(ctx context.Context, complete func(*mount)) error {
	for _, dir := range []string{b.writer, b.reader} {
		m := &mount{stage: b.stage, name: "mount-" + filepath.Base(dir), dir: dir}
		complete(m)
		if err := m.start(ctx); err != nil {
			return err
		}
		b.mounts = append(b.mounts, m)
	}
	return nil
}

func (b *bench) awaitReader(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, giveUp)
	defer cancel()
	return retry(ctx, func() error { return probe.readFile(b.reader, 0, 0, b.buffers[0]) })
}

// restartReader replaces the reading mount with one that has nothing cached.
func (b *bench) restartReader(ctx context.Context) error {
	if b.mounts == nil {
		return nil
	}
	if err := b.mounts[1].stop(); err != nil {
		return err
	}
	if err := b.mounts[1].start(ctx); err != nil {
		return err
	}
	return b.awaitReader(ctx)
}

func (b *bench) measure(ctx context.Context, w *workload, remount bool, report func(result) error) error {
	defer b.stopPython()
	if remount {
		if err := b.restartReader(ctx); err != nil {
			return err
		}
	}
	if w.prepare != nil {
		if err := w.prepare(b, ctx, w); err != nil {
			return err
		}
	}
	if err := errors.Join(settle(b.stage.dir), b.stage.profile(fmt.Sprintf("%d-%s", b.Round, w.name))); err != nil {
		return err
	}
	before := b.readUsage(ctx)
	began := time.Now()
	operations, err := w.run(b, ctx, w)
	took := time.Since(began)
	used := b.readUsage(ctx).since(before)
	if err = errors.Join(err, b.stage.profile("")); err == nil && w.check != nil {
		err = w.check(b, ctx, w)
	}
	if err == nil && w.tree != "" {
		operations, err = countEntries(b.writer + w.tree)
	}
	if err != nil {
		return err
	}
	if w.perMiB {
		operations *= int(w.files.bytes >> 20)
	}
	r := newResult(b.System, w.name, operations, took, used)
	fmt.Fprintf(os.Stderr, "round %d, %s: %s: %s a second\n", b.Round, mountableNamed(b.System).title, w.name, number(r.Rate))
	return report(r)
}

// stop ends the mounts and the servers. They get time to save their data only if a later job needs it.
func (b *bench) stop() (err error) {
	defer signalServers(syscall.SIGKILL)
	for _, m := range b.mounts {
		err = errors.Join(err, m.stop())
	}
	if b.ark != nil {
		err = errors.Join(err, b.ark.Close())
	}
	if b.Profiles != "" {
		for _, p := range b.stage.servers {
			b.stage.end(p)
		}
	}
	if b.Keep {
		signalServers(syscall.SIGTERM)
		for end := time.Now().Add(stopTime); len(runningServers()) > 0 && time.Now().Before(end); {
			time.Sleep(pollEvery)
		}
	}
	return err
}
