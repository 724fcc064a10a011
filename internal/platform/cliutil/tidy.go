package cliutil

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"regexp"
	"strings"

	"gopherwood/internal/platform/errclass"
)

// packagePrefixes matches the names of packages at the beginning of a clause.
var packagePrefixes = regexp.MustCompile(`(^|[:;,] |\(|\n)(?:(?:client|recipe|zk|bench|admin|replica|raftlog|zkdata|ark): )+`)

var (
	quotedText = regexp.MustCompile(`"(?:[^"\\\n]|\\.)*"`)
	spaces     = regexp.MustCompile(`\s+`)
)

// placeholder stands for a user's text while a message is tidied.
const placeholder = "\uFFFF"

// tidy makes one line of an error's text, without the names of packages. What is quoted in it, and the path that it is
// about, are the user's: they stay as they are, but for control characters.
func tidy(text string, err error) string {
	kept := quotedText
	if path := pathOf(err); path != "" {
		if about, err := regexp.Compile(quotedText.String() + "| " + regexp.QuoteMeta(path) + ":"); err == nil { // else it is no UTF-8
			kept = about
		}
	}
	text = strings.ReplaceAll(text, placeholder, `\uffff`)
	users := kept.FindAllString(text, -1)
	text = kept.ReplaceAllLiteralString(text, placeholder)
	for _, late := range []error{context.DeadlineExceeded, os.ErrDeadlineExceeded} {
		text = strings.ReplaceAll(text, late.Error(), "timed out")
	}
	text = withoutPrefixes(text)
	parts := strings.Split(strings.TrimSpace(spaces.ReplaceAllLiteralString(text, " ")), placeholder)
	var b strings.Builder
	for i, part := range parts {
		if i > 0 {
			b.WriteString(users[i-1])
			if strings.HasSuffix(users[i-1], ":") { // a clause begins behind the path
				part = strings.TrimPrefix(withoutPrefixes(":"+part), ":")
			}
		}
		b.WriteString(part)
	}
	return Escaped(b.String())
}

func withoutPrefixes(text string) string { return packagePrefixes.ReplaceAllString(text, "$1") }

// pathOf is the znode or file that an error is about; "" if it names none.
func pathOf(err error) string {
	if e, ok := errors.AsType[errclass.Request](err); ok {
		return e.Path
	}
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		return e.Path
	}
	return ""
}
