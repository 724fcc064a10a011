package transfer

import (
	"context"
	"io/fs"
	"iter"
	"slices"
	"testing"
)

// failingSource lists one file, and then fails.
type failingSource struct {
	source
	events *[]string
}

func (s failingSource) list(context.Context, *entry) iter.Seq2[child, error] {
	return func(yield func(child, error) bool) {
		if yield(child{name: "a"}, nil) {
			*s.events = append(*s.events, "next page")
			yield(child{}, fs.ErrInvalid)
		}
	}
}

// TestWalkStreams: entries are visited before the listing is complete, and its later failure is reported.
func TestWalkStreams(t *testing.T) {
	var events []string
	w := walker{
		source: failingSource{events: &events},
		visit:  func(e *entry) bool { events = append(events, e.from); return true },
		fail:   func(name string, _ error) { events = append(events, "failed "+name) },
	}
	w.walk(t.Context(), &entry{metadata: metadata{mode: fs.ModeDir}, from: "/d"}, nil)
	if want := []string{"/d", "/d/a", "next page", "failed /d"}; !slices.Equal(events, want) {
		t.Errorf("got %q, want %q", events, want)
	}
}
