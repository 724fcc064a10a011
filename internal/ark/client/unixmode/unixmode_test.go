package unixmode

import (
	"io/fs"
	"testing"
)

func TestNotations(t *testing.T) {
	for _, c := range []struct {
		mode fs.FileMode
		bits uint32
		text string
	}{
		{0, 0, "----------"},
		{fs.ModeSetuid | 0o755, 0o4755, "-rwsr-xr-x"},
		{fs.ModeSetgid | 0o640, 0o2640, "-rw-r-S---"},
		{fs.ModeDir | fs.ModeSticky | 0o777, 0o1777, "drwxrwxrwt"},
		{fs.ModeSymlink | 0o777, 0o777, "lrwxrwxrwx"},
		{fs.ModeDevice | fs.ModeCharDevice | 0o600, 0o600, "crw-------"},
	} {
		if Bits(c.mode) != c.bits || FromBits(c.bits)|c.mode.Type() != c.mode || String(c.mode) != c.text {
			t.Errorf("%s: got %o, %v, %s", c.text, Bits(c.mode), FromBits(c.bits), String(c.mode))
		}
	}
}
