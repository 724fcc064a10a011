package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestFindWeed(t *testing.T) {
	bin, cache := t.TempDir(), t.TempDir()
	t.Setenv("PATH", bin)
	script := func(path, body string) {
		t.Helper()
		err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte("#!/bin/sh\n"+body), 0o755))
		if err != nil {
			t.Fatal(err)
		}
	}

	if _, err := findWeed(cache); !errors.Is(err, errNoWeed) {
		t.Errorf("without weed and conda: got %v, want %v", err, errNoWeed)
	}

	script(filepath.Join(bin, "conda"), `echo "$@"; exit 1`)
	if _, err := findWeed(cache); err == nil || !strings.Contains(err.Error(), "--channel conda-forge "+condaPackage) {
		t.Errorf("with a conda that fails: got %v, want its output", err)
	}

	for _, want := range []weed{ // each is preferred to the one before
		{filepath.Join(cache, "seaweedfs", "bin", "weed"), "version 1"},
		{filepath.Join(bin, "weed"), "version 2"},
	} {
		script(want.path, "echo "+want.version+"; echo more")
		if got, err := findWeed(cache); err != nil || got != want {
			t.Errorf("got %v, %v, want %v", got, err, want)
		}
	}
}
