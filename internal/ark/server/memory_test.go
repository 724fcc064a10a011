package server

import (
	"log/slog"
	"testing"
)

func TestCacheFitsTheMemoryLimit(t *testing.T) {
	for _, c := range []struct{ limit, set, want int64 }{ // in MiB
		{0, 0, 128}, {0, 4096, 4096}, {2048, 0, 128}, {512, 0, 64}, {32, 0, 8}, {512, 256, 256}, {512, 1024, 256},
	} {
		cfg := Config{MemoryLimit: c.limit << 20, CacheBytes: c.set << 20, Logger: slog.New(slog.DiscardHandler)}
		if got := cacheBytes(&cfg) >> 20; got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}
