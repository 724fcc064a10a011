package main

import (
	"bytes"
	"errors"
	"net/http"
	"net/http/httptest"
	"net/http/pprof"
	"os"
	"path/filepath"
	"testing"
)

func TestRemoteProfile(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(pprof.Profile))
	defer server.Close()
	p, name := remoteProfile{address: server.Listener.Addr().String()}, filepath.Join(t.TempDir(), "cpu.prof")
	if err := errors.Join(p.into(name), p.into("")); err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(name); !bytes.HasPrefix(got, []byte("\x1f\x8b")) {
		t.Errorf("got %q, %v, want a compressed profile", got, err)
	}
}
