package ark_test

import (
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"time"

	"gopherwood/ark"
)

// TestFailedPut: the space of a file that could not be written is given back while its client goes on.
func TestFailedPut(t *testing.T) {
	servers := start(t, 1)
	c, ctx := servers.dial(), t.Context()
	broken := errors.New("broken")
	if _, err := c.Put(ctx, "/f", io.MultiReader(strings.NewReader("data"), iotest.ErrReader(broken))); !errors.Is(err, broken) {
		t.Errorf("it returns %v", err)
	}
	if err := c.WriteFile(ctx, "/none/f", []byte("data")); err == nil {
		t.Error("a file in a directory that isn't there")
	}
	servers.awaitStatus("both files are up for collection", func(s *ark.Status) bool { return s.Removed == 2 })
}

// TestCloseWithoutServers: a client can be closed while no server responds, and pending calls then fail.
func TestCloseWithoutServers(t *testing.T) {
	servers := start(t, 1)
	c := servers.dial()
	servers.Stop(0)
	waits := make(chan error)
	go func() { waits <- c.Mkdir(t.Context(), "/d", 0o755) }()
	select {
	case err := <-waits:
		t.Fatalf("made without servers: %v", err)
	case <-time.After(100 * time.Millisecond): // it tries again
	}
	began := time.Now()
	if err := c.Close(); err != nil {
		t.Error(err)
	}
	if err := <-waits; err == nil {
		t.Error("made without servers")
	}
	if d := time.Since(began); d > 5*time.Second {
		t.Errorf("it took %v", d)
	}
}
