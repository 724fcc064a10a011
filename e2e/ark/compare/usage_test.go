package main

import (
	"testing"
	"time"
)

func TestCounters(t *testing.T) {
	if got, want := busyTime("cpu  1 2 4 1000 1000 8 16 32 0 0\ncpu0 1 1 1"), 630*time.Millisecond; got != want {
		t.Errorf("busy for %v, want %v", got, want)
	}
	const sockets = `ESTAB 0 0 127.0.0.1:1 127.0.0.1:2 users:(("mount",pid=12,fd=3)) segs_out:9 data_segs_out:5 data_segs_in:4
ESTAB 0 0 127.0.0.1:2 127.0.0.1:1 users:(("server",pid=120,fd=3)) data_segs_out:4
ESTAB 0 0 127.0.0.1:3 127.0.0.1:2 users:(("mount",pid=12,fd=4)) data_segs_out:20
ESTAB 0 0 127.0.0.1:4 127.0.0.1:2 users:(("mount",pid=12,fd=5)) segs_out:2
`
	if got := segmentsSent(sockets, 12); got != 25 {
		t.Errorf("%d segments, want 25", got)
	}
	if got := bytesRead("rchar: 1\nread_bytes: 4096\nwrite_bytes: 2\n"); got != 4096 || bytesRead("") != 0 {
		t.Errorf("%d bytes read, want 4096, and 0 for a process that is gone", got)
	}
}
