package bubble

import (
	"context"
	"regexp"
	"strings"
	"sync/atomic"
	"time"

	"gopherwood/internal/platform/vfs"
)

// SlowDisk is one process's view of its disk, on which durable writes take time. Appends to the Raft log always do; the
// syncs of snapshots and of the history do during a Slowness. Other writes take no time: some are made under a mutex,
// and virtual time stands still while a goroutine waits for one. Any goroutine may use it.
type SlowDisk struct {
	vfs.FS
	ctx context.Context

	latency      atomic.Int64 // a time.Duration, for each append
	extra        atomic.Int64 // the sum of the current Slowness.Sync
	stalledUntil atomic.Int64 // Unix nanoseconds
}

// NewSlowDisk wraps a disk for a process. Nothing waits once ctx has ended.
func NewSlowDisk(ctx context.Context, disk vfs.FS) *SlowDisk { return &SlowDisk{FS: disk, ctx: ctx} }

// SetLatency sets how long an append to the Raft log takes without a Slowness.
func (d *SlowDisk) SetLatency(latency time.Duration) { d.latency.Store(int64(latency)) }

// OpenLog implements vfs.FS.
func (d *SlowDisk) OpenLog(name string, create bool) (vfs.File, bool, error) {
	f, direct, err := d.FS.OpenLog(name, create)
	if err == nil && !strings.Contains(strings.ToLower(name), "watermark") {
		f = slowLog{f, d}
	}
	return f, direct, err
}

// Open implements vfs.FS.
func (d *SlowDisk) Open(name string) (vfs.File, error) {
	f, err := d.FS.Open(name)
	if err == nil && strings.HasSuffix(name, ".log") {
		f = slowLog{f, d}
	}
	return f, err
}

// syncedInBackground matches the history's files and snapshots that are being written.
var syncedInBackground = regexp.MustCompile(`/history/|\.\d+\.tmp$`)

// Create implements vfs.FS.
func (d *SlowDisk) Create(name string) (vfs.File, error) {
	f, err := d.FS.Create(name)
	if err == nil && syncedInBackground.MatchString(name) {
		f = slowSync{f, d}
	}
	return f, err
}

func (d *SlowDisk) wait(latency time.Duration) {
	if latency += time.Duration(d.extra.Load()); latency > 0 {
		Sleep(d.ctx, latency)
	}
	if left := time.Until(time.Unix(0, d.stalledUntil.Load())); left > 0 {
		Sleep(d.ctx, left)
	}
}

type slowLog struct {
	vfs.File
	disk *SlowDisk
}

// WriteAt implements vfs.File. The header and the zeros of a new segment are not appends.
func (f slowLog) WriteAt(b []byte, off int64) (int, error) {
	if off > 0 && !IsZero(b[:min(len(b), vfs.SectorSize)]) {
		f.disk.wait(time.Duration(f.disk.latency.Load()))
	}
	return f.File.WriteAt(b, off)
}

type slowSync struct {
	vfs.File
	disk *SlowDisk
}

// Sync implements vfs.File.
func (f slowSync) Sync() error {
	f.disk.wait(0)
	return f.File.Sync()
}
