package vfs

import (
	"testing"
	"time"

	"gopherwood/internal/platform/test/virtualtime"
)

// slowFile takes as many seconds for a read or write as its offset says.
type slowFile struct{ File }

func (slowFile) ReadAt(b []byte, off int64) (int, error) {
	time.Sleep(time.Duration(off) * time.Second)
	return len(b), nil
}
func (f slowFile) WriteAt(b []byte, off int64) (int, error) { return f.ReadAt(b, off) }

func TestStalled(t *testing.T) {
	type operation func(w *Watched, seconds int64)
	read := func(w *Watched, s int64) { Fetch(&watchedFile{w, slowFile{}, true}, nil, s) }
	write := func(w *Watched, s int64) { (&watchedFile{w, slowFile{}, true}).WriteAt(nil, s) }
	cachedWrite := func(w *Watched, s int64) { (&watchedFile{w, slowFile{}, false}).WriteAt(nil, s) }
	statfs := func(w *Watched, _ int64) { w.Free("/") }
	for _, c := range []struct {
		name             string
		hangs, completes operation
		after, want      time.Duration // seconds
	}{
		{"busy writing", write, write, 5, 1},
		{"busy reading", read, read, 5, 1},
		{"only reads complete", write, read, 5, 5},
		{"only writes complete", read, write, 5, 5},
		{"only cached writes complete", write, cachedWrite, 5, 5},
		{"only statfs completes", read, statfs, 5, 5},
		{"one write is stuck", write, write, 11, 11},
		{"the write has ended", write, read, 21, 0},
	} {
		virtualtime.Test(t, func(t *testing.T) {
			w := Watch(OS())
			time.Sleep(time.Hour) // idle time is no stall
			go c.hangs(w, 20)
			for range c.after {
				c.completes(w, 0)
				time.Sleep(time.Second)
			}
			if got := w.Stalled(); got != c.want*time.Second {
				t.Errorf("%s: stalled for %v, want %v", c.name, got, c.want*time.Second)
			}
			time.Sleep(time.Minute)
		})
	}
}

func TestSyncTime(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := Watch(OS())
		direct, cached := &watchedFile{w, slowFile{}, true}, &watchedFile{w, slowFile{}, false}
		expect := func(when string, seconds time.Duration) {
			if got := w.SyncTime(); got != seconds*time.Second {
				t.Errorf("%s: %v, want %d s", when, got, seconds)
			}
		}
		go direct.WriteAt(nil, 5)
		cached.WriteAt(nil, 2)
		direct.ReadAt(nil, 2)
		expect("before a sync has completed", 0)
		time.Sleep(time.Hour)
		expect("after idle time", 5)
		direct.WriteAt(nil, 4)
		direct.WriteAt(nil, 1)
		time.Sleep(syncWindow - time.Second)
		expect("soon after a faster sync", 4)
		time.Sleep(syncWindow + time.Second)
		expect("later", 1)
	})
}
