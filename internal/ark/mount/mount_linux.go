package mount

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"

	"gopherwood/internal/ark/fusedev"
)

// FileSystem is what a mount serves.
type FileSystem interface {
	fuse.RawFileSystem
	// MountOptions must set MaxWrite.
	MountOptions() fuse.MountOptions
	// Attach precedes the first request.
	Attach(*fusedev.Conn)
	// Close refuses further writes and writes back all data. It fails if any could not be written.
	Close(ctx context.Context) error
}

// Mount is a mounted file system.
type Mount struct {
	fs        FileSystem
	attacher  attacher
	log       *slog.Logger
	dir       string
	device    string        // distinguishes this mount from a later one on the same directory
	ended     chan struct{} // closed when the kernel has ended the connection
	guard     guard
	permanent bool // see Config
}

// New mounts a file system and starts serving it. After it succeeds, the caller must call Wait.
func New(fs FileSystem, cfg Config) (*Mount, error) {
	dir, err := cfg.Dir, error(nil)
	if e, _ := mountedAt(dir); cfg.Permanent && e != nil { // prepare reports an error
		cfg.Replaces = e.device
	}
	if cfg.Replaces == "" {
		if dir, err = prepare(cfg); err != nil {
			return nil, err
		}
	}
	m := &Mount{
		fs: fs, attacher: kernel{}, log: cfg.Logger, dir: dir, ended: make(chan struct{}), permanent: cfg.Permanent,
	}
	if !isRoot() {
		if m.attacher, err = findFusermount(); err != nil {
			return nil, err
		}
	}
	opts := fs.MountOptions()
	attach := m.attacher.attach
	if isOnTop(dir, cfg.Replaces) {
		attach = m.attacher.replace
	} else if cfg.Replaces != "" {
		return nil, fmt.Errorf("%q has been unmounted since its process died, and stays so", dir)
	}
	fd, err := attach(cfg.Source, dir, kernelOptions(cfg, &opts))
	if err != nil {
		return nil, fmt.Errorf("cannot mount on %q: %v", dir, err)
	}
	if err := m.serve(fd, &opts); err != nil {
		return nil, errors.Join(fmt.Errorf("cannot mount on %q: %w", dir, err), m.attacher.detach(dir))
	}
	return m, nil
}

// prepare checks and creates the mount point, and returns its resolved path.
func prepare(cfg Config) (string, error) {
	dir, err := Check(cfg.Dir)
	if err != nil {
		return "", err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", fmt.Errorf("cannot create the mount point %q: %v", dir, errors.Unwrap(err))
	}
	if hasEntries(dir) {
		cfg.Logger.Warn("the mount point is not empty; its files are hidden until it is unmounted")
	}
	return dir, nil
}

func kernelOptions(cfg Config, opts *fuse.MountOptions) []string {
	options := slices.Concat([]string{"nosuid", "nodev", "max_read=" + strconv.Itoa(opts.MaxWrite)}, opts.Options, cfg.Flags)
	if cfg.AllowOther {
		options = append(options, "allow_other")
	}
	return options
}

func (m *Mount) serve(fd int, opts *fuse.MountOptions) error {
	conn, err := fusedev.Open(fd, m.fs, *opts, m.log)
	if err != nil {
		return err
	}
	m.fs.Attach(conn)
	go func() {
		defer close(m.ended)
		conn.Serve()
	}()
	e, err := mountedAt(m.dir)
	if e == nil { // without an error, it has already been unmounted
		return err
	}
	m.device = e.device
	if isRoot() {
		if err := raiseReadAhead(e.device); err != nil {
			m.log.Warn("cannot raise the kernel's read-ahead; sequential reads will be slower", "error", err)
		}
	}
	return nil
}

// Wait serves until the file system is unmounted or stop ends, and then unmounts and closes it. If giveUp ends before
// all data is written back, Wait fails at once. The process should exit afterward: that ends the connection of a mount
// that was still busy.
func (m *Mount) Wait(stop, giveUp context.Context) error {
	var unmounted error
	select {
	case <-m.ended:
		m.guard.cancelRestart()
	case <-stop.Done():
		m.guard.cancelRestart()
		unmounted = m.unmount(giveUp)
	}
	closed := make(chan error, 1)
	go func() { closed <- m.fs.Close(giveUp) }()
	slow := time.AfterFunc(drainTimeout, func() {
		m.log.Warn("still writing data back; another SIGINT or SIGTERM discards it")
	})
	defer slow.Stop()
	var err error
	select {
	case err = <-closed:
	case <-giveUp.Done():
	}
	if giveUp.Err() != nil {
		err = fmt.Errorf("interrupted while writing back; recent writes to %q may be lost", m.dir)
	} else if err != nil {
		err = fmt.Errorf("some data written to %q could not be written back and is lost: %v", m.dir, err)
	}
	if err != nil && unmounted != nil {
		return fmt.Errorf("%w; %w", err, unmounted)
	}
	return cmp.Or(err, unmounted)
}

// unmount removes the mount from the table unless it is permanent, and lets the kernel hand over its data.
func (m *Mount) unmount(giveUp context.Context) (unsynced error) {
	switch {
	case m.permanent:
		return m.syncPages(giveUp)
	case !m.isOnTop():
		m.log.Warn("the mount has been detached, moved or mounted over; leaving the mount point as it is")
	case m.attacher.unmount(m.dir) != nil:
		m.log.Warn("the mount is busy; detaching it. Programs that still use it will get errors")
		unsynced = m.syncPages(giveUp)
		if err := m.attacher.detach(m.dir); err != nil && m.isOnTop() { // another process may have unmounted it
			return fmt.Errorf("cannot unmount %q: %v", m.dir, err)
		}
	}
	select {
	case <-m.ended:
	case <-giveUp.Done():
	case <-time.After(drainTimeout):
	}
	return unsynced
}

// isOnTop reports whether unmounting the directory would remove this mount.
func (m *Mount) isOnTop() bool { return isOnTop(m.dir, m.device) }

func isOnTop(dir, device string) bool {
	e, _ := mountedAt(dir) // Check could read the table
	return e != nil && e.device == device
}

// syncPages makes the kernel write the pages that programs have modified through mmap. Another process has to ask for
// that; see the package comment.
func (m *Mount) syncPages(giveUp context.Context) error {
	ctx, cancel := context.WithTimeout(giveUp, syncTimeout)
	defer cancel()
	program, err := exec.LookPath("sync")
	if err != nil {
		program = "/bin/sync" // mount(8) runs its helpers without a PATH
	}
	done := make(chan error, 1)
	go func() { done <- run(exec.CommandContext(ctx, program, "-f", m.dir)) }()
	select {
	case err = <-done:
	case <-ctx.Done(): // killing does not end a process that waits for a FUSE reply
		err = ctx.Err()
	}
	if err != nil && giveUp.Err() == nil && m.isOnTop() {
		return fmt.Errorf("changes to memory-mapped files in %q may be lost: sync: %v", m.dir, err)
	}
	return nil
}
