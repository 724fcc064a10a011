package serve

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"gopherwood/internal/coord/config"
)

// TestExplainDisk: each reason why a server can't write has its own advice.
func TestExplainDisk(t *testing.T) {
	s := &settings{Config: config.New()}
	s.DataDir = "/data"
	for err, want := range map[error]string{
		syscall.EROFS:  "is read-only; remount it read-write",
		syscall.EACCES: "this user may not write to the data directory /data; change its owner",
		syscall.ENOSPC: "is full; free space",
	} {
		if got := s.explainStart(fmt.Errorf("replica: %w", err)); !strings.Contains(got.Error(), want) {
			t.Errorf("%v: %v", err, got)
		}
	}
}
