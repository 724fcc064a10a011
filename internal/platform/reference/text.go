package reference

import (
	"strings"
	"unicode/utf8"
)

// Fill breaks text into lines of at most width columns. A longer word is broken after commas, if it has any.
func Fill(text string, width int) (lines []string) {
	var words []string
	for word := range strings.FieldsSeq(text) {
		for len(word) > width && strings.Contains(word[:width], ",") {
			cut := strings.LastIndexByte(word[:width], ',') + 1
			words, word = append(words, word[:cut]), word[cut:]
		}
		words = append(words, word)
	}
	for _, word := range words {
		if last := len(lines) - 1; last >= 0 && utf8.RuneCountInString(lines[last]+word) < width {
			lines[last] += " " + word
		} else {
			lines = append(lines, word)
		}
	}
	return lines
}

// Paragraphs splits a text at its blank lines.
func Paragraphs(text string) []string { return strings.Split(strings.Trim(text, "\n"), "\n\n") }

// IsPreformatted reports whether a paragraph is indented, and so must not be reflowed.
func IsPreformatted(paragraph string) bool { return strings.HasPrefix(paragraph, " ") }
