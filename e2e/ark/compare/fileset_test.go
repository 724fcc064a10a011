package main

import (
	"errors"
	"math"
	"os"
	"testing"
	"time"

	arkbench "gopherwood/internal/ark/bench"
)

func TestFileSetVerifies(t *testing.T) {
	root, buffer := t.TempDir(), make([]byte, blockBytes)
	s := fileSet{name: "set", dirs: 1, count: 2, bytes: blockBytes + 5}
	err := errors.Join(os.MkdirAll(root+s.dir(0), 0o755), s.writeFile(root, 0, false),
		s.readFile(root, 0, 0, buffer), s.readFile(root, 0, 7, buffer), os.Link(root+s.path(0), root+s.path(1)))
	if err != nil {
		t.Fatal(err)
	}
	if err := s.readFile(root, 1, 0, buffer); !errors.Is(err, arkbench.ErrMismatch) {
		t.Errorf("another file's data: got %v", err)
	}
	if err := os.Truncate(root+s.path(0), blockBytes); err != nil {
		t.Fatal(err)
	}
	if s.readFile(root, 0, 0, buffer) == nil {
		t.Error("a short file is accepted")
	}
}

func TestParallel(t *testing.T) {
	nothing := func(int, int) error { return nil }
	if n, err := parallel(t.Context(), 8, 100, 0, nothing); n != 100 || err != nil {
		t.Errorf("without a limit: got %d, %v, want 100", n, err)
	}
	if n, err := parallel(t.Context(), 8, math.MaxInt, time.Nanosecond, nothing); n < 8 || err != nil {
		t.Errorf("with a limit: got %d, %v, want a call on each thread", n, err)
	}
	fail := func(int, int) error { return arkbench.ErrMismatch }
	if _, err := parallel(t.Context(), 8, math.MaxInt, 0, fail); err != arkbench.ErrMismatch {
		t.Errorf("with a failure: got %v", err)
	}
}
