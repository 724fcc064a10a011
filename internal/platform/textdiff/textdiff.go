// Package textdiff compares two values of a znode line by line, for the shell and the console.
package textdiff

import (
	"bytes"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/aymanbagabas/go-udiff"
)

// Kind is what a line of a diff is.
type Kind byte

// The kinds. Each is its line's first character in a unified diff.
const (
	Hunk    Kind = '@'
	Same    Kind = ' '
	Removed Kind = '-'
	Added   Kind = '+'
	Note    Kind = '\\' // says why something is not shown, or that a newline is missing
)

// Line is one line of a unified diff. Text is the user's, and must be escaped for a terminal or a page.
type Line struct {
	Kind Kind
	Text string // without the first character and the newline
}

// String is the line as diff prints it, without the newline.
func (l Line) String() string { return string(rune(l.Kind)) + l.Text }

// Unified returns the hunks of a unified diff, or nil if the values are equal. Values that are binary or larger than
// MaxValueBytes give a single Note, and a Note replaces whatever exceeds MaxLines.
func Unified(before, after []byte) []Line {
	switch {
	case bytes.Equal(before, after):
		return nil
	case max(len(before), len(after)) > MaxValueBytes:
		return []Line{{Note, fmt.Sprintf(" The values are too large to compare (%d and %d bytes)", len(before), len(after))}}
	case isBinary(before) || isBinary(after):
		return []Line{{Note, fmt.Sprintf(" The binary values differ (%d and %d bytes)", len(before), len(after))}}
	}
	// Most values have no final newline, so its absence is worth a note only where it is a difference.
	from, to := string(before), string(after)
	if !strings.HasSuffix(from, "\n") && !strings.HasSuffix(to, "\n") {
		from, to = terminated(from), terminated(to)
	}
	var lines []Line
	text := udiff.Unified("a", "b", from, to)
	for line := range strings.Lines(strings.TrimPrefix(text, "--- a\n+++ b\n")) {
		if len(lines) == MaxLines {
			return append(lines, Line{Note, fmt.Sprintf(" The diff is cut off after %d lines", MaxLines)})
		}
		lines = append(lines, Line{Kind(line[0]), strings.TrimSuffix(line[1:], "\n")})
	}
	return lines
}

func isBinary(value []byte) bool { return !utf8.Valid(value) || bytes.IndexByte(value, 0) >= 0 }

func terminated(text string) string {
	if text == "" {
		return ""
	}
	return text + "\n"
}
