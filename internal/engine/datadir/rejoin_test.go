package datadir

import (
	"errors"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/test/virtualtime"
	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/vfs/vfstest"
)

// bootstrapped returns the open directory of a member.
func bootstrapped(t *testing.T, disk vfs.FS) *Dir {
	d := inMemory(disk)
	if err := begin(d); err != nil {
		t.Fatal(err)
	}
	if err := d.Bootstrap([]member.ID{d.ID.RaftID, member.MakeID(2, 7), member.MakeID(3, 7)}); err != nil {
		t.Fatal(err)
	}
	return d
}

func TestRejoinsThatDoNotHelpEnd(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		disk := vfstest.NewMem(1)
		d := bootstrapped(t, disk)
		restart := func() error {
			if err := errors.Join(d.CloseLog(), d.Unlock()); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second) // the time names the log
			d = inMemory(disk)
			return begin(d)
		}
		var refusal error
		for range maxLogsAside + 1 {
			if err := errors.Join(refusal, disk.Remove("data/log/watermark")); err != nil {
				t.Fatal(err)
			}
			refusal = restart()
		}
		kept := namesIn(d.FS, d.Path, "log.")
		if refusal == nil || !strings.Contains(refusal.Error(), "has not helped") || len(kept) != maxLogsAside {
			t.Fatalf("with %d logs moved aside: %v", len(kept), refusal)
		}
		if err := errors.Join(disk.Rename(kept[0], "data/elsewhere"), restart()); err != nil {
			t.Errorf("after the remedy: %v", err)
		}
	})
}
