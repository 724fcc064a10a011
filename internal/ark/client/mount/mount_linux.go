package mount

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"

	"gopherwood/internal/ark/client/fusedev"
)

// FileSystem is what a mount serves.
type FileSystem interface {
	fuse.RawFileSystem
	// MountOptions must set MaxWrite.
	MountOptions() fuse.MountOptions
	// Attach precedes the first request.
	Attach(*fusedev.Conn)
	// Aborted precedes Close if the connection has ended without an unmount.
	Aborted()
	// Close refuses further writes and writes back all data, including that of memory maps. It fails if any could not be
	// written, and returns soon after ctx ends.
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
		cfg.Replaces = e.Device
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
		attach = m.replace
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
	m.device = e.Device
	return nil
}

// Wait serves until the file system is unmounted or stop ends, and then unmounts and closes it. If giveUp ends before
// all data is written back, Wait fails at once. It also fails if the connection is aborted, and the guard then treats
// that as a crash. The process should exit afterward: that ends the connection of a mount that was still busy.
func (m *Mount) Wait(stop, giveUp context.Context) error {
	var failure error
	select {
	case <-m.ended:
		if failure = m.checkAbort(); failure != nil {
			m.fs.Aborted()
		} else {
			m.guard.cancelRestart()
		}
	case <-stop.Done():
		m.guard.cancelRestart()
		failure = m.unmount(giveUp)
	}
	defer context.AfterFunc(stop, m.guard.cancelRestart)()
	slow := time.AfterFunc(drainTimeout, func() {
		m.log.Warn("still writing data back; another SIGINT or SIGTERM discards it")
	})
	defer slow.Stop()
	err := m.fs.Close(giveUp)
	if err != nil && giveUp.Err() != nil {
		err = fmt.Errorf("interrupted while writing back; recent writes to %q may be lost: %v", m.dir, err)
	} else if err != nil {
		err = fmt.Errorf("some data written to %q could not be written back and is lost: %v", m.dir, err)
	}
	if err != nil && failure != nil {
		return fmt.Errorf("%w; %w", err, failure)
	}
	return cmp.Or(err, failure)
}

// checkAbort returns an error if the connection has ended without an unmount.
func (m *Mount) checkAbort() error {
	if !m.isOnTop() {
		return nil
	}
	time.Sleep(abortGrace)
	if !m.isOnTop() || !errors.Is(probe(m.dir), syscall.ENOTCONN) { // a new mount may have got the same device number
		return nil
	}
	return fmt.Errorf("the FUSE connection of %q was aborted, as by umount -f or a timeout of the kernel", m.dir)
}

// unmount removes the mount from the table unless it is permanent.
func (m *Mount) unmount(giveUp context.Context) error {
	switch {
	case m.permanent:
		return nil
	case !m.isOnTop():
		m.log.Warn("the mount has been detached, moved or mounted over; leaving the mount point as it is")
	case m.attacher.unmount(m.dir) != nil:
		m.log.Warn("the mount is busy; detaching it. Programs that still use it will get errors")
		if err := m.attacher.detach(m.dir); err != nil && m.isOnTop() { // another process may have unmounted it
			return fmt.Errorf("cannot unmount %q: %v", m.dir, err)
		}
	}
	select {
	case <-m.ended:
	case <-giveUp.Done():
	case <-time.After(drainTimeout):
	}
	return nil
}

// isOnTop reports whether unmounting the directory would remove this mount.
func (m *Mount) isOnTop() bool { return isOnTop(m.dir, m.device) }

func isOnTop(dir, device string) bool {
	e, _ := mountedAt(dir) // Check could read the table
	return e != nil && e.Device == device
}
