package replica

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/engine/background"
	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/vfs/vfstest"
)

// flushInBackground has the member's database flushed by a background.Flusher, which passes the gate first.
func (s *storeServer) flushInBackground(flushing *gate) *background.Flusher {
	b := &background.Flusher{}
	b.Flush = func(ctx context.Context) error {
		flushing.pass()
		state := s.db.get()
		if err := b.AwaitLog(ctx); err != nil {
			return err
		}
		s.db.mu.Lock()
		defer s.db.mu.Unlock()
		s.db.flushed = state
		return nil
	}
	s.cfg.Background = b
	return b
}

// stallingDisk holds up the appends to a log while its gate is shut.
type stallingDisk struct {
	*vfstest.Mem
	appending gate
}

func (d *stallingDisk) OpenLog(name string, create bool) (vfs.File, bool, error) {
	f, direct, err := d.Mem.OpenLog(name, create)
	if err == nil && !strings.Contains(strings.ToLower(name), "watermark") {
		f = stallingFile{f, d}
	}
	return f, direct, err
}

type stallingFile struct {
	vfs.File
	disk *stallingDisk
}

func (f stallingFile) WriteAt(b []byte, off int64) (int, error) {
	f.disk.appending.pass()
	return f.File.WriteAt(b, off)
}

func TestBackgroundFlushDoesNotHoldUpCommands(t *testing.T) {
	t.Parallel()
	var flushing gate
	s := storeEnsemble(t, 1)[0]
	s.flushInBackground(&flushing)
	s.start().add(1)
	flushing.shut(t)
	done := make(chan error, 1)
	go func() { done <- s.r.Snapshot(within(t)) }()
	flushing.await(t)
	if s.add(2, 3); len(done) > 0 {
		t.Error("the checkpoint was written before the flush")
	}
	flushing.open()
	if err := receive(t, done); err != nil {
		t.Fatal(err)
	}
	s.r.Close()
	s.db.losePower()
	s.start().want(6, 3)
}

func TestMemberAheadOfItsDiskResumesAfterAPowerCut(t *testing.T) {
	t.Parallel()
	servers, disk := storeEnsemble(t, 3), &stallingDisk{Mem: vfstest.NewMem(1)}
	s := servers[2]
	s.cfg.FS = disk
	s.cfg.SnapshotBytes = 1 << 20
	background := s.flushInBackground(&gate{})
	startAll(servers)
	s.add(1)
	s.snapshot()
	id := s.r.Status().RaftID

	disk.appending.shut(t)
	servers[0].add(2)
	s.add(3)
	s.want(6, 3)
	for what, wait := range map[string]func(context.Context) error{"AwaitLog": background.AwaitLog, "Snapshot": s.r.Snapshot} {
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		if err := wait(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%s does not wait for the log: %v", what, err)
		}
		cancel()
	}

	s.cfg.FS = disk.Crash(nil)
	disk.CutPower(0)
	disk.appending.open()
	s.r.Close()
	s.db.losePower()
	if s.start().want(6, 3); s.r.Status().RaftID != id || s.db.restores.Load() != 0 {
		t.Errorf("it has rejoined as a new member, with %d restores", s.db.restores.Load())
	}
}
