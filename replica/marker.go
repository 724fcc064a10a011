package replica

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"gopherwood/internal/engine/admission"
	"gopherwood/internal/platform/vfs"
)

// Markers are files in the data directory that decide about the next start. Each holds a sentence for people.
const (
	fencedFile     = "FENCED"     // the server must not run; only an operator removes it
	staleFile      = "STALE"      // the log went back in time, or its snapshot is wrong; it is moved aside to rejoin
	incompleteFile = "INCOMPLETE" // a restore or a recovery is writing the directory, or was interrupted
)

// marker is the content of a marker file.
type marker struct {
	reason admission.Reason // of a fence
	text   string           // "": there is no such file
}

// reasonLine follows the text of a fence.
const reasonLine = "\nreason: "

// Versions up to 0.4.0 neither write nor read a reason. They recognize two by the beginning of the text.
const (
	secondFounding = "it has bootstrapped an ensemble of its own"
	olderSource    = "it was rebuilt without data that other servers hold"
)

// String is the content of a fence's file.
func (m marker) String() string { return m.text + reasonLine + string(m.reason) }

func parseMarker(content string) marker {
	text, reason, typed := strings.Cut(strings.TrimSpace(content), reasonLine)
	m := marker{admission.Reason(reason), cmp.Or(text, "no reason is recorded")}
	switch {
	case typed:
	case strings.HasPrefix(text, secondFounding):
		m.reason = admission.SecondBootstrap
	case strings.HasPrefix(text, olderSource):
		m.reason = admission.OlderSource
	}
	return m
}

func (d *directory) mark(name, why string) error {
	return vfs.WriteFile(d.fs, filepath.Join(d.path, name), []byte(why+"\n"))
}

func (d *directory) unmark(name string) error {
	if err := d.fs.Remove(filepath.Join(d.path, name)); err != nil {
		return err
	}
	return d.fs.SyncDir(d.path)
}

// readMarker returns the marker that takes precedence; zero values if there is none.
func (d *directory) readMarker() (admission.Marker, marker, error) {
	files := map[admission.Marker]string{
		admission.MarkerIncomplete: incompleteFile,
		admission.MarkerFenced:     fencedFile,
		admission.MarkerStale:      staleFile,
	}
	for _, kind := range slices.Sorted(maps.Keys(files)) {
		switch b, err := vfs.ReadFile(d.fs, filepath.Join(d.path, files[kind]), maxIdentity); {
		case err == nil:
			return kind, parseMarker(string(b)), nil
		case !errors.Is(err, fs.ErrNotExist):
			return 0, marker{}, fmt.Errorf("replica: data directory: %w", err)
		}
	}
	return 0, marker{}, nil
}
