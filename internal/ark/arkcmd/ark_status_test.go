package arkcmd

import (
	"strings"
	"testing"

	"gopherwood/ark"
)

func TestStatusTable(t *testing.T) {
	s := &ark.Status{Leader: 1, Chains: ark.ChainStatus{All: 8, Copies: 2, Whole: 6, Fewer: 2}, Movement: ark.Movement{Queued: 1, LeftBytes: 2048}, Servers: []ark.ServerStatus{
		{ID: 1, Addr: "a:1", Rack: "r\x1b", Disks: []ark.DiskStatus{
			{Mode: "active", Serving: 8, FreeBytes: 9, StoredBytes: 1, CapacityBytes: 10}, {Mode: "active"}, {Mode: "drained"}, {Mode: "removed", Bad: "absent"},
		}},
		{ID: 2, Addr: "b:1", AgoMs: -1, Disks: []ark.DiskStatus{{Mode: "active", Behind: 2, HealInMs: 120_000}, {Mode: "active", Lost: true}}},
	}}
	var out strings.Builder
	want := `metadata leader: server 1; 0 files and directories
8 chains: 6 with all 2 replicas, 2 degraded, 0 unavailable
moving data: 0% of 2.0 KiB; 0 moves running, 1 queued
SERVER  ADDRESS  DISK  STATE   FREE  WHOLE  BEHIND  USED  CAPACITY  MODE     RACK   HEALING
1       a:1      0     up      9 B   8      0       1 B   10 B      active   r\x1b  -
1       a:1      1     unused  0 B   0      0       0 B   -         active   r\x1b  -
1       a:1      2     up      0 B   0      0       0 B   -         drained  r\x1b  -
1       a:1      3     -       0 B   0      0       0 B   -         removed  r\x1b  -
2       b:1      0     away    ?     0      2       ?     -         active   -      suspended
2       b:1      1     away    ?     0      0       ?     -         active   -      lost
`
	arkStatus{Status: s}.write(&out)
	if out.String() != want {
		t.Errorf("got\n%swant\n%s", &out, want)
	}
	s.Servers = append(s.Servers, ark.ServerStatus{ID: 3, Disks: []ark.DiskStatus{{Mode: "active"}}})
	out.Reset()
	arkStatus{Status: s}.write(&out)
	if !strings.Contains(out.String(), " in 2m\n") {
		t.Errorf("with enough servers to heal: got\n%s", &out)
	}
}

func TestFilesOfIsSingularForExactlyOne(t *testing.T) {
	for _, c := range []struct {
		files    int64
		counting bool
		want     string
	}{
		{0, false, "0 files and directories"},
		{1, false, "1 file or directory"},
		{1, true, "1+ files and directories"},
		{2000, false, "2000 files and directories"},
	} {
		if got := filesOf(c.files, c.counting); got != c.want {
			t.Errorf("filesOf(%d, %v) = %q, want %q", c.files, c.counting, got, c.want)
		}
	}
}
