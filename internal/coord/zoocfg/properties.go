package zoocfg

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// Property is a line of a properties file, or a system property.
type Property struct {
	Line       int // where it starts, from 1; 0 in a variable
	Key, Value string
	File       string // or the variable
}

// Errorf returns an *Error at the place of p.
func (p Property) Errorf(format string, args ...any) error {
	return &Error{File: p.File, Line: p.Line, Text: fmt.Sprintf(format, args...)}
}

// properties reads Java's properties format: "key=value", "key: value" or "key value"; # and ! start comments; a backslash at
// the end continues a line and elsewhere escapes a character.
func properties(text string) []Property {
	var all []Property
	lines := strings.Split(strings.ReplaceAll(strings.ReplaceAll(text, "\r\n", "\n"), "\r", "\n"), "\n")
	for i := 0; i < len(lines); i++ {
		start := i
		line := strings.TrimLeft(lines[i], " \t\f")
		if line == "" || line[0] == '#' || line[0] == '!' {
			continue
		}
		for isContinued(line) {
			line = line[:len(line)-1]
			if i++; i == len(lines) {
				break
			}
			line += strings.TrimLeft(lines[i], " \t\f")
		}
		parts := keyAndValue.FindStringSubmatch(line)
		all = append(all, Property{Line: start + 1, Key: unescape(parts[1]), Value: unescape(parts[2])})
	}
	return all
}

// isContinued says whether a line ends in an odd number of backslashes.
func isContinued(line string) bool {
	return (len(line)-len(strings.TrimRight(line, `\`)))%2 == 1
}

var (
	// keyAndValue cuts a line at the first separator that is not escaped.
	keyAndValue = regexp.MustCompile(`^((?:\\.?|[^=: \t\f])*)[ \t\f]*[=:]?(.*)`)
	// javaEscape matches a backslash with what it escapes.
	javaEscape = regexp.MustCompile(`\\(u[[:xdigit:]]{4}|.?)`)
)

// unescape resolves the escapes of a key or a value, and trims it.
func unescape(s string) string {
	return strings.TrimSpace(javaEscape.ReplaceAllStringFunc(s, func(escape string) string {
		if digits, ok := strings.CutPrefix(escape, `\u`); ok && digits != "" {
			n, _ := strconv.ParseUint(digits, 16, 16) // javaEscape has checked them
			return string(rune(n))
		}
		return cmp.Or(controlEscapes[escape], escape[1:])
	}))
}

var controlEscapes = map[string]string{`\t`: "\t", `\n`: "\n", `\r`: "\r", `\f`: "\f"}
