package datadir

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"gopherwood/internal/platform/vfs"
)

// Markers are files in the data directory that decide about the next start. Each holds a sentence for people.
const (
	fencedFile     = "FENCED"     // the server must not run; only an operator removes it
	StaleFile      = "STALE"      // the log went back in time, or its snapshot is wrong; it is moved aside to rejoin
	incompleteFile = "INCOMPLETE" // a restore or a recovery is writing the directory, or was interrupted
)

// marker is the content of a marker file.
type marker struct {
	reason Reason // of a fence
	text   string // "": there is no such file
}

// reasonLine follows the text of a fence.
const reasonLine = "\nreason: "

// Versions up to 0.4.0 neither write nor read a reason. They recognize two by the beginning of the text.
const (
	SecondBootstrapText = "it has bootstrapped an ensemble of its own"
	OlderSourceText     = "it was rebuilt without data that other servers hold"
)

// String is the content of a fence's file.
func (m marker) String() string { return m.text + reasonLine + string(m.reason) }

func parseMarker(content string) marker {
	text, reason, typed := strings.Cut(strings.TrimSpace(content), reasonLine)
	m := marker{Reason(reason), cmp.Or(text, "no reason is recorded")}
	switch {
	case typed:
	case strings.HasPrefix(text, SecondBootstrapText):
		m.reason = SecondBootstrap
	case strings.HasPrefix(text, OlderSourceText):
		m.reason = OlderSource
	}
	return m
}

func (d *Dir) mark(name, why string) error {
	return vfs.WriteFile(d.FS, filepath.Join(d.Path, name), []byte(why+"\n"))
}

// MarkIncomplete keeps a server from starting until Initialize has succeeded. what names the operation.
func (d *Dir) MarkIncomplete(what string) error {
	return d.mark(incompleteFile, "an interrupted "+what+" left it incomplete")
}

func (d *Dir) unmark(name string) error {
	if err := d.FS.Remove(filepath.Join(d.Path, name)); err != nil {
		return err
	}
	return d.FS.SyncDir(d.Path)
}

// readMarker returns the marker that takes precedence; zero values if there is none.
func (d *Dir) readMarker() (Marker, marker, error) {
	for i, name := range []string{incompleteFile, fencedFile, StaleFile} { // in the order of Marker
		switch b, err := vfs.ReadFile(d.FS, filepath.Join(d.Path, name), maxIdentity); {
		case err == nil:
			return MarkerIncomplete + Marker(i), parseMarker(string(b)), nil
		case !errors.Is(err, fs.ErrNotExist):
			return 0, marker{}, fmt.Errorf("replica: data directory: %w", err)
		}
	}
	return 0, marker{}, nil
}
