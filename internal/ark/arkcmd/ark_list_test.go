package arkcmd

import (
	"encoding/json"
	"errors"
	"io/fs"
	"strings"
	"testing"
)

func TestListingOutput(t *testing.T) {
	all := []arkEntry{{Name: "a\tb", Mode: "-", Bytes: 1000, Modified: "T"}, {Name: "d", Dir: true, Mode: "d", Modified: "T"}}
	array, _ := json.Marshal(all)
	for _, tt := range []struct {
		s       *arkListing
		entries []arkEntry
		want    string
	}{
		{&arkListing{}, nil, ""},
		{&arkListing{}, all, "a\\tb\nd/\n"},
		{&arkListing{long: true}, all, "-  1000  T  a\\tb\nd  0     T  d/\n"},
		{&arkListing{arkShell: arkShell{json: true}}, nil, "[]\n"},
		{&arkListing{arkShell: arkShell{json: true}}, all, string(array) + "\n"},
	} {
		var out strings.Builder
		err := tt.s.print(&out, func(yield func(arkEntry, error) bool) {
			for _, e := range tt.entries {
				yield(e, nil)
			}
		})
		if err != nil || out.String() != tt.want {
			t.Errorf("got %q, %v; want %q", out.String(), err, tt.want)
		}
	}
}

// TestListingStreams: output starts before the listing ends, and a failed listing is not valid JSON.
func TestListingStreams(t *testing.T) {
	for _, s := range []*arkListing{{}, {arkShell: arkShell{json: true}}} {
		var out strings.Builder
		err := s.print(&out, func(yield func(arkEntry, error) bool) {
			for range 2000 {
				yield(arkEntry{Name: "name"}, nil)
			}
			if out.Len() == 0 {
				t.Errorf("JSON %t: no output yet", s.json)
			}
			yield(arkEntry{}, fs.ErrNotExist)
		})
		if !errors.Is(err, fs.ErrNotExist) || json.Valid([]byte(out.String())) {
			t.Errorf("JSON %t: %v after %d bytes", s.json, err, out.Len())
		}
	}
}
