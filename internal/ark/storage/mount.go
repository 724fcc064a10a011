package storage

import (
	"context"
	"errors"
	"io/fs"
	"time"

	"gopherwood/internal/ark/storage/chunkstore"
	"gopherwood/internal/platform/concurrent"
)

// A disk's file system may be mounted after the server has started. Its directory is then missing or empty, and must
// not be initialized on the file system beneath the mount point.

// awaitMount waits, for at most mountTimeout, until the disk's directory may be opened. It notes whether the disk was
// absent.
func (d *disk) awaitMount(ctx context.Context) error {
	check := d.s.cfg.CheckMounted
	if check == nil || !d.lacksIdentity() {
		return nil
	}
	d.absent.Store(true)
	err := check(d.dir)
	if err != nil {
		d.log.Warn("waiting for a disk to be mounted", "err", err, "timeout", mountTimeout)
	}
	for end := time.Now().Add(mountTimeout); err != nil && time.Now().Before(end) &&
		concurrent.Sleep(ctx, mountPollEvery); {
		err = check(d.dir)
	}
	return err
}

// lacksIdentity is also true below a bare mount point that only root may enter.
func (d *disk) lacksIdentity() bool {
	err := d.findIdentity()
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission)
}

func (d *disk) findIdentity() error {
	f, err := d.fs.Open(chunkstore.IdentityFile(d.dir))
	if err != nil {
		return err
	}
	return f.Close()
}

// awaitArrival watches a disk that was absent and could not be opened, until its data appears.
func (d *disk) awaitArrival() {
	for d.s.sleep(fileCheckInterval) {
		if d.findIdentity() == nil {
			d.s.arrived.Store(&d.dir)
			return
		}
	}
}

// Arrived returns the directory of a disk that was absent at startup and has been mounted since, or "". Only a new
// Server can use it.
func (s *Server) Arrived() string { return valueOf(&s.arrived) }
