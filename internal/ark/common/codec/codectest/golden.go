// Package codectest has helpers for the file system's format tests: golden files in testdata, and the examples in the
// format pages.
package codectest

import (
	"bytes"
	"flag"
	"os"
	"strings"
	"testing"

	"gopherwood/internal/engine/replica"
)

var rewrite = flag.Bool("rewrite", false, "write what this version writes into testdata")

// Lines compares what this version writes with a golden file, and returns the file's lines.
func Lines(t *testing.T, file, written string) []string {
	t.Helper()
	if *rewrite {
		if err := os.WriteFile(file, []byte(written), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if string(b) != written {
		t.Errorf("this version writes\n%s\nand %s has\n%s", written, file, b)
	}
	return strings.Fields(string(b))
}

// Example compares the hex bytes before │ in a format page with want.
func Example(t *testing.T, page, want string) {
	t.Helper()
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	var b strings.Builder
	for line := range strings.Lines(string(text)) {
		if bytes, _, ok := strings.Cut(line, "│"); ok {
			b.WriteString(strings.ReplaceAll(bytes, " ", ""))
		}
	}
	if b.String() != want {
		t.Errorf("the example in the page is\n%s\nwant\n%s", b.String(), want)
	}
}

// Snapshot returns a snapshot of a state machine.
func Snapshot(t *testing.T, m interface{ View() (replica.View, error) }) []byte {
	t.Helper()
	v, err := m.View()
	if err != nil {
		t.Fatal(err)
	}
	defer v.Close()
	var b bytes.Buffer
	if n, err := v.WriteTo(&b); err != nil || n != int64(b.Len()) {
		t.Fatalf("%d of %d bytes, %v", n, b.Len(), err)
	}
	return b.Bytes()
}
