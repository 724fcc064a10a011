package main

import (
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"gopherwood/replica"
	"gopherwood/replica/replicatest"
	"gopherwood/replica/service"
)

func newService(t *testing.T, dir string) *service.Service {
	t.Helper()
	config := replica.Config{Dir: dir, ServerID: 1, Tick: 5 * time.Millisecond, Logger: slog.New(slog.DiscardHandler)}
	s, err := service.Start(config, store, service.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return s
}

func TestKeysOverHTTP(t *testing.T) {
	dir := t.TempDir()
	v := newService(t, dir)
	steps := []struct {
		method, path, body string
		status             int
		answer             string
	}{
		{"GET", "/keys/a", "", 404, "there is no such key\n"},
		{"PUT", "/keys/a", "blue", 201, ""},
		{"PUT", "/keys/a", "grey", 200, ""},
		{"GET", "/keys/a", "", 200, "grey"},
		{"GET", "/keys/a?stale=1", "", 200, "grey"},
		{"PUT", "/keys/b/c", "", 201, ""},
		{"GET", "/keys/b/c", "", 200, ""},
		{"DELETE", "/keys/b/c", "", 200, ""},
		{"DELETE", "/keys/b/c", "", 404, "there is no such key\n"},
		{"PUT", "/keys/big", strings.Repeat("x", 2<<20), 413, "http: request body too large\n"},
	}
	do := func(v *service.Service, method, path, body string) (int, string) {
		t.Helper()
		w := httptest.NewRecorder()
		handler(v).ServeHTTP(w, httptest.NewRequest(method, path, strings.NewReader(body)))
		b, err := io.ReadAll(w.Body)
		if err != nil {
			t.Fatal(err)
		}
		return w.Code, string(b)
	}
	for _, s := range steps {
		if status, answer := do(v, s.method, s.path, s.body); status != s.status || answer != s.answer {
			t.Errorf("%s %s: %d %q, want %d %q", s.method, s.path, status, answer, s.status, s.answer)
		}
	}
	if err := v.Replica().Snapshot(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := v.Close(); err != nil {
		t.Fatal(err)
	}
	if status, _ := do(v, "PUT", "/keys/a", "late"); status != http.StatusServiceUnavailable {
		t.Errorf("a change after the end: %d", status)
	}
	if status, answer := do(newService(t, dir), "GET", "/keys/a", ""); status != 200 || answer != "grey" {
		t.Errorf("after a start: %d %q", status, answer)
	}
}

func TestConforms(t *testing.T) {
	replicatest.Test(t, replicatest.Kit{
		New: store.Machine,
		Command: func(r *rand.Rand) []byte {
			c := change{Key: fmt.Sprint("key", r.IntN(50))}
			if r.IntN(3) > 0 {
				c.Value = new(fmt.Sprint(r.IntN(1000)))
			}
			return write.Encode(c)
		},
		Seeds: 5,
	})
}
