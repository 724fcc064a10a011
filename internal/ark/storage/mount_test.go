package storage

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"gopherwood/internal/ark/storage/chunkstore"
	"gopherwood/internal/platform/test/virtualtime"
)

var errUnmounted = errors.New("not mounted")

// lateDisk is a disk whose file system is mounted after a delay.
func lateDisk(t *testing.T, delay time.Duration) *disk {
	mounted := time.Now().Add(delay)
	s := newServer(Config{Dirs: []string{filepath.Join(t.TempDir(), "ark")}, Logger: slog.New(slog.DiscardHandler), CheckMounted: func(string) error {
		if time.Now().Before(mounted) {
			return errUnmounted
		}
		return nil
	}})
	t.Cleanup(func() { _ = s.Close() })
	return newDisk(s, s.cfg.Dirs[0])
}

func TestStartWaitsForAMount(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		began := time.Now()
		if err := lateDisk(t, 5*time.Second).awaitMount(t.Context()); err != nil || time.Since(began) != 5*time.Second {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
	})
}

func TestUnmountedDiskIsLeftAloneUntilItArrives(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		d := lateDisk(t, time.Hour)
		d.open(t.Context())
		if _, err := os.Stat(d.dir); !errors.Is(d.Err(), errUnmounted) || err == nil {
			t.Fatalf("the disk's error is %v, and that of its directory %v", d.Err(), err)
		}
		d.s.tasks.Go(d.awaitArrival)
		if time.Sleep(time.Minute); d.s.Arrived() != "" {
			t.Fatal("an absent disk has arrived")
		}
		if err := errors.Join(os.Mkdir(d.dir, 0o700), os.WriteFile(chunkstore.IdentityFile(d.dir), nil, 0o600)); err != nil {
			t.Fatal(err)
		}
		if time.Sleep(2 * fileCheckInterval); d.s.Arrived() != d.dir {
			t.Errorf("arrived: %q", d.s.Arrived())
		}
		if err := d.awaitMount(t.Context()); err != nil {
			t.Errorf("a directory that holds a disk needs no mount: %v", err)
		}
	})
}
