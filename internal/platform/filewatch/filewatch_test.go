package filewatch

import (
	"errors"
	"os"
	"testing"
	"time"
)

func TestChanged(t *testing.T) {
	then := time.Unix(1_000_000, 0)
	write := func(name, text string) error {
		return errors.Join(os.WriteFile(name, []byte(text), 0o600), os.Chtimes(name, then, then))
	}
	for name, c := range map[string]struct {
		change func() error
		want   bool
	}{
		"read":            {func() error { _, err := os.ReadFile("file"); return err }, false},
		"another file":    {func() error { return write("twin", "longer") }, false},
		"size":            {func() error { return write("file", "longer") }, true},
		"time":            {func() error { return os.Chtimes("file", then, then.Add(-time.Second)) }, true},
		"permissions":     {func() error { return os.Chmod("file", 0o400) }, true},
		"replaced":        {func() error { return os.Rename("twin", "file") }, true},
		"removed":         {func() error { return os.Remove("file") }, true},
		"created":         {func() error { return write("missing", "") }, true},
		"a link's target": {func() error { return write("target", "longer") }, true},
		"a link":          {func() error { return errors.Join(os.Remove("link"), os.Symlink("twin", "link")) }, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			if err := errors.Join(write("file", "text"), write("twin", "text"), write("target", "text"), os.Symlink("target", "link")); err != nil {
				t.Fatal(err)
			}
			var s Stamps
			s.Add("missing", "link")
			s.Add("file")
			if err := c.change(); err != nil || s.Changed() != c.want {
				t.Errorf("changed: %t, %v", s.Changed(), err)
			}
		})
	}
}
