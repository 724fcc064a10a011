package replica

import (
	"bytes"
	"errors"
	"log/slog"
	"sync"
	"syscall"
	"testing"
	"time"

	"gopherwood/internal/platform/test/poll"
	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/vfs/vfstest"
)

// rejoinWithFailingSyncs replaces the disk of a member by an empty one, on which syncs of the named files fail. A
// partial snapshot's name ends in the number of the attempt and ".tmp".
func rejoinWithFailingSyncs(s *storeServer, err error, files ...string) {
	s.r.Close()
	disk := vfstest.WithErrors(vfs.OS())
	for _, name := range files {
		disk.Add(&vfstest.Rule{Ops: vfstest.OpSync, Path: name, Err: err})
	}
	s.cfg.Dir = s.t.TempDir()
	s.cfg.FS = disk
	if s.sm == StateMachine(s.db) {
		s.newDatabase()
	} else {
		s.inMemory(false)
	}
	s.start()
}

func TestDiskErrorInAReceivedSnapshotStopsTheMember(t *testing.T) {
	t.Parallel()
	for name, durable := range map[string]bool{"in memory": false, "durable": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			servers := storeEnsemble(t, 3)
			if !durable {
				for _, s := range servers {
					s.inMemory(false)
				}
			}
			s := startAll(servers)[2]
			s.add(1, 2)
			rejoinWithFailingSyncs(s, syscall.EIO, ".1.tmp")
			select {
			case <-s.r.Done():
			case <-within(t).Done():
				t.Fatal("the member keeps running")
			}
			if err := s.r.Err(); !errors.Is(err, syscall.EIO) {
				t.Fatalf("the member stopped with %v, want the disk's error", err)
			}
			s.r.Close()
			s.start().want(3, 2)
		})
	}
}

// failedTransfers records when a log reports a snapshot that could not be sent.
type failedTransfers struct {
	mu    sync.Mutex
	times []time.Time
}

func (f *failedTransfers) Write(line []byte) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if bytes.Contains(line, []byte("failed to send a snapshot")) && bytes.Contains(line, []byte("no space")) {
		f.times = append(f.times, time.Now())
	}
	return len(line), nil
}

func (f *failedTransfers) all() []time.Time {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.times
}

func TestSnapshotForAFullDiskIsSentAgainAfterAPause(t *testing.T) {
	t.Parallel()
	servers := storeEnsemble(t, 3)
	var failed [2]failedTransfers
	for i, s := range servers {
		if s.inMemory(false); i < len(failed) {
			s.cfg.Logger = slog.New(slog.NewTextHandler(&failed[i], nil))
		}
	}
	s := startAll(servers)[2]
	s.add(1, 2)
	rejoinWithFailingSyncs(s, syscall.ENOSPC, ".1.tmp", ".2.tmp", ".3.tmp")
	s.want(3, 2)
	poll.Until(t, "three failures are logged", func() bool { return len(failed[0].all())+len(failed[1].all()) == 3 })
	for i := range failed {
		times := failed[i].all()
		for j := 1; j < len(times); j++ {
			if gap, pause := times[j].Sub(times[j-1]), snapshotResendTicks*s.cfg.Tick; gap < pause {
				t.Errorf("server %d sent the snapshot again after %v, want a pause of %v", i+1, gap, pause)
			}
		}
	}
}
