package textfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gopherwood/internal/platform/textfile/texttest"
)

func TestClean(t *testing.T) {
	const want = "a=1\n\n# Größe 😀\nb=ö\n"
	forms := texttest.Saved(want)
	forms["as it is"] = want
	forms["mixed"] = strings.Replace(want, "\n", "\r\n", 1)
	forms["joined files"] = "\ufeffa=1\n\n\ufeff# Größe 😀\n\ufeffb=ö\n"
	for name, saved := range forms {
		got, err := Clean([]byte(saved))
		if strings.TrimRight(got, "\n") != strings.TrimRight(want, "\n") || err != nil {
			t.Errorf("%s: %q, %v; want %q", name, got, err, want)
		}
		if err := Check(got); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	for _, text := range []string{"", "1", "last line"} {
		if got, err := Clean([]byte(text)); got != text || err != nil {
			t.Errorf("%q: %q, %v", text, got, err)
		}
	}
}

func TestNoText(t *testing.T) {
	for name, b := range map[string]string{
		"a zero byte":            "name=\x00value",
		"half a character":       "\xff\xfea\x00b",
		"half a pair":            "\xff\xfe\x3d\xd8a\x00",
		"UTF-16 without a mark":  "a\x00b\x00",
		"carriage returns alone": "# a comment\ra=1\r",
		"UTF-32":                 "\xff\xfe\x00\x00a\x00\x00\x00",
		"UTF-16 behind a mark":   "\xef\xbb\xbfa\x00b\x00",
	} {
		if text, err := Clean([]byte(b)); err == nil {
			t.Errorf("%s: taken as %q", name, text)
		}
	}
}

func TestLegacyCodePage(t *testing.T) {
	text, err := Clean([]byte("# Gr\xf6\xdfe\r\na=1\r\n"))
	if text != "# Gr\xf6\xdfe\na=1\n" || err != nil {
		t.Errorf("%q, %v", text, err)
	}
	if Check("Gr\xf6\xdfe") == nil || Check("Größe") != nil {
		t.Error("Check takes a legacy code page, or refuses UTF-8")
	}
}

func TestRead(t *testing.T) {
	name := filepath.Join(t.TempDir(), "f")
	if _, err := Read(name, 10); !errors.Is(err, fs.ErrNotExist) || strings.Contains(err.Error(), name) {
		t.Errorf("no file: %v", err)
	}
	if err := os.WriteFile(name, []byte("\ufeff1234567"), 0o600); err != nil {
		t.Fatal(err)
	}
	if text, err := Read(name, 10); text != "1234567" || err != nil {
		t.Errorf("%q, %v", text, err)
	}
	if _, err := Read(name, 9); err == nil {
		t.Error("a file above the limit was read")
	}
}

func FuzzClean(f *testing.F) {
	f.Add([]byte("\xff\xfea\x00\r\x00\n\x00"))
	f.Add([]byte("\ufeffa\r\n\ufeff"))
	f.Fuzz(func(t *testing.T, b []byte) {
		text, err := Clean(b)
		if err != nil {
			return
		}
		if strings.Contains(text, "\r\n") || strings.Contains(text, "\x00") {
			t.Errorf("%q became %q", b, text)
		}
	})
}
