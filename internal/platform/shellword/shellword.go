// Package shellword quotes the words of commands that messages suggest.
package shellword

import (
	"fmt"
	"strings"
	"unicode"
)

// Quote is s as one word of a command that somebody copies into a shell. Characters that would not show are spelled
// out, in the $'...' form, so that what is copied is what was seen.
func Quote(s string) string {
	if strings.ContainsFunc(s, isInvisible) {
		var b strings.Builder
		for _, c := range []byte(s) {
			if c < ' ' || c > '~' || c == '\\' || c == '\'' {
				fmt.Fprintf(&b, `\%03o`, c)
			} else {
				b.WriteByte(c)
			}
		}
		return "$'" + b.String() + "'"
	}
	if s != "" && strings.IndexFunc(s, func(r rune) bool { return !isPlain(r) }) < 0 {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}

// isPlain reports whether a character needs no quotes.
func isPlain(r rune) bool {
	return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || strings.ContainsRune("/._-+:@%,=", r)
}

func isInvisible(r rune) bool { return !unicode.IsPrint(r) }
