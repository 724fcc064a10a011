// Package filewatch tells whether files have changed, by their metadata. It follows symbolic links, so it also sees a
// Kubernetes secret being replaced.
package filewatch

import (
	"os"
	"slices"
)

// Stamp is what a file looked like before it was read.
type Stamp struct {
	name string
	info os.FileInfo // nil: it was not there
}

// Stamps are those of all files that something was read from.
type Stamps []Stamp

// Add notes files that are about to be read.
func (s *Stamps) Add(names ...string) {
	for _, name := range names {
		info, _ := os.Stat(name) // whoever reads it reports the error
		*s = append(*s, Stamp{name, info})
	}
}

// Changed reports whether any of the files looks different now.
func (s Stamps) Changed() bool { return slices.ContainsFunc(s, Stamp.changed) }

func (s Stamp) changed() bool {
	now, err := os.Stat(s.name)
	if s.info == nil || err != nil {
		return (s.info == nil) != (err != nil)
	}
	return !os.SameFile(s.info, now) || s.info.Size() != now.Size() || !s.info.ModTime().Equal(now.ModTime()) || s.info.Mode() != now.Mode()
}
