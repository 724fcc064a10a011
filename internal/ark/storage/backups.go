package storage

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/leader"
	"gopherwood/internal/ark/metadata/state"
	"gopherwood/internal/ark/storage/backup"
)

// backupDisk keeps the metadata backups on one disk. Only its goroutine touches the files, so a hung disk delays
// nothing else.
type backupDisk struct {
	d      *disk
	pieces chan backupPiece

	newest atomic.Pointer[wire.StoredBackup] // nil: there is none
	spare  atomic.Uint64                     // bytes that are given up when the disk gets full

	kept     backup.Retention
	listed   time.Time
	writer   *backup.Writer // nil between transfers
	transfer uint64
	received time.Time // the last piece
}

type backupPiece struct {
	wire.BackupPiece
	request *wire.Request
}

// backups receives metadata backups for a server's disks.
type backups struct {
	s      *Server
	target atomic.Pointer[disk] // of the current transfer
	clock  state.Clock
}

// newest returns the newest backup on the disks that work.
func (b *backups) newest() (newest wire.StoredBackup) {
	for _, d := range b.s.disks {
		if one := d.backups.newest.Load(); one != nil && d.unavailable() == nil && one.Compare(newest) > 0 {
			newest = *one
		}
	}
	return newest
}

func (b *backups) serve(r *wire.Request, p *wire.BackupPiece) error {
	if b.s.foreign(p.FileSystem) {
		return wire.ErrForeign
	}
	if p.Offset == 0 {
		b.target.Store(b.choose())
	}
	d := b.target.Load()
	if d == nil {
		return errors.New("it has no working disk")
	}
	select {
	case d.backups.pieces <- backupPiece{*p, r}:
		return nil
	default:
		return fmt.Errorf("the disk in %s is still busy with an earlier backup", d.dir)
	}
}

// choose returns the disk that has the newest backup, unless that is short of space. Otherwise it is the emptiest.
func (b *backups) choose() *disk {
	usable := slices.DeleteFunc(slices.Clone(b.s.disks), func(d *disk) bool {
		return d.unavailable() != nil || d.mode() != topology.Active
	})
	if len(usable) == 0 {
		return nil
	}
	has := func(d *disk) (newest wire.StoredBackup) {
		if one := d.backups.newest.Load(); one != nil && d.free.Load() >= roomyBytes+uint64(one.Bytes) {
			return *one
		}
		return newest
	}
	return slices.MaxFunc(usable, func(a, b *disk) int {
		return cmp.Or(has(a).Compare(has(b)), cmp.Compare(a.free.Load(), b.free.Load()))
	})
}

func (b *backupDisk) store() backup.Store { return backup.On(b.d.fs, b.d.dir, b.d.s.fileSystem) }

func (b *backupDisk) run() {
	b.store().DeleteIncomplete()
	defer b.endTransfer()
	tick := time.NewTicker(backupCheckEvery)
	defer tick.Stop()
	for b.prune(); b.d.Err() == nil; b.prune() {
		select {
		case p := <-b.pieces:
			err := b.receive(&p)
			if p.request.Drop(); err != nil {
				b.endTransfer()
				p.request.Refuse(err)
			} else {
				p.request.Reply(nil, nil, nil)
			}
		case <-tick.C:
			if time.Since(b.received) > backupAbandoned {
				b.endTransfer()
			}
		case <-b.d.s.ctx.Done():
			return
		}
	}
}

func (b *backupDisk) receive(p *backupPiece) error {
	if b.received = time.Now(); p.Offset == 0 && (b.writer == nil || p.Transfer != b.transfer) {
		b.endTransfer()
		w, err := b.store().Create()
		if err != nil {
			return err
		}
		b.writer, b.transfer = w, p.Transfer
	}
	if b.writer == nil || p.Transfer != b.transfer || p.Offset != b.writer.Bytes {
		return errors.New("the transfer was interrupted")
	}
	data := p.request.Data
	if len(data) == 0 {
		defer b.prune() // before the reply, so that the next heartbeat has it
		defer b.endTransfer()
		b.listed = time.Time{}
		return b.writer.Commit(p.Epoch)
	}
	switch {
	case p.Offset+int64(len(data)) > b.limit():
		return fmt.Errorf("a backup would take over a tenth of the disk in %s", b.d.dir)
	case b.d.free.Load() < leader.ReserveBytes/2+uint64(len(data)):
		return fmt.Errorf("the disk in %s is full", b.d.dir)
	}
	return b.writer.Append(data)
}

func (b *backupDisk) endTransfer() {
	if b.writer != nil {
		b.writer.Close()
		b.writer = nil
	}
}

// limit returns the most that the backups may take, apart from one that is arriving.
func (b *backupDisk) limit() int64 {
	return int64(cmp.Or(b.d.capacity.Load()/backupShare, math.MaxInt64))
}

// prune deletes the backups that are no longer wanted, and on a nearly full disk all that can be spared: they must not
// keep a write waiting, for which the trash would give way.
func (b *backupDisk) prune() {
	s := b.d.s
	s.backups.clock.Set(time.Now().Round(0))
	if time.Since(b.listed) > backupListEvery { // somebody may have deleted them
		all, err := b.store().List()
		if err != nil {
			return // the next call tries again
		}
		b.listed, b.kept = time.Now(), backup.Retain(all, func(epoch uint64) bool {
			return !s.backups.clock.HasPassed(time.Unix(int64(epoch), 0), s.cfg.Quarantine)
		})
		if len(all) == 0 {
			b.newest.Store(nil)
		} else {
			b.newest.Store(&all[len(all)-1])
		}
	}
	limit := b.limit()
	if s.metadata.leftOn(b.d.capacity.Load(), b.d.free.Load()) < roomyBytes {
		limit = 0
	}
	b.kept.Fit(limit)
	for _, old := range b.kept.Obsolete {
		_ = b.store().Delete(old) // if it stays, the next listing finds it again
	}
	b.kept.Obsolete = nil
	spare := backup.Size(b.kept.Spare)
	if b.writer != nil {
		spare += b.writer.Bytes
	}
	b.spare.Store(uint64(spare))
}
