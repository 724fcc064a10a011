package adminserver

import (
	"bytes"
	"errors"
	"net/http"
	"strings"
	"testing"

	"gopherwood/client"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/platform/memlimit"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/zk"
)

// dataLimit is a admission.MemoryLimit with room for so many bytes of znodes.
type dataLimit int64

func (dataLimit) Live() int64 { return 0 }

func (l dataLimit) Plan() memlimit.Plan {
	return memlimit.Plan{Limit: 1 << 30, Runtime: 1 << 29, Heap: 1 << 28, Data: int64(l)}
}

// TestMemoryFull: the limit of one voter shows in the metrics of all, and refuses writes and restores on another.
func TestMemoryFull(t *testing.T) {
	const limit = 100_000
	r := newRig(t, 3, func(sc *server.Config, c *Config) {
		if often(sc, c); sc.ID == 3 {
			sc.Memory = dataLimit(limit)
		}
	})
	m := r.members[0]
	c, small := r.client(m), r.backup(m)
	r.create(c, "/filler", strings.Repeat("x", limit), zk.ModePersistent)
	for _, m := range r.members {
		poll.Until(r.t, "all are full", func() bool { return r.metric(m, "memory_full") == 1 })
		if data, most := r.metric(m, "memory_data_bytes"), r.metric(m, "memory_data_limit_bytes"); data < limit || most != limit {
			t.Errorf("%v of %v bytes", data, most)
		}
	}
	if _, err := c.Create(t.Context(), "/more", []byte("x"), client.CreateOptions{}); !errors.Is(err, zk.ErrQuotaExceeded) || r.metric(m, "memory_refused_writes_total") != 1 {
		t.Errorf("create: %v", err)
	}
	if w := m.ask("POST", "/commands/restore", anyBody, bytes.NewReader(small)); w.Code != http.StatusRequestEntityTooLarge || !strings.Contains(w.Body.String(), "memory limit") {
		t.Errorf("restore when full: %d %s", w.Code, w.Body)
	}
	if err := c.Delete(t.Context(), "/filler", client.AnyVersion); err != nil {
		t.Fatal(err)
	}
	poll.Until(r.t, "there is room", func() bool { return r.metric(m, "memory_full") == 0 })
	if w := m.ask("POST", "/commands/restore", anyBody, bytes.NewReader(small)); w.Code != http.StatusOK {
		t.Errorf("restore with room: %d %s", w.Code, w.Body)
	}
}

func TestParseSessionID(t *testing.T) {
	for text, want := range map[string]int64{
		"0x1A": 26, "0X1a": 26, "26": 26, "010": 10, "0xffffffffffffffff": -1, "18446744073709551615": -1, "-1": -1,
		"": 0, "0": 0, "0x0": 0, "0x": 0, "1a": 0, "0x-1": 0, "0x10000000000000000": 0,
	} {
		if got, err := ParseSessionID(text); got != want || (err != nil) != (want == 0) {
			t.Errorf("%q: %d, %v; want %d", text, got, err, want)
		}
	}
}
