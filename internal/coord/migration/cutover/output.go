package cutover

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"unicode"

	"gopherwood/internal/platform/lists"
)

// Printable escapes what a terminal would interpret, except line ends and tabs. Messages quote servers and files.
func Printable(text string) string {
	var b strings.Builder
	for _, r := range text {
		if r == '\n' || r == '\t' || unicode.IsPrint(r) {
			b.WriteRune(r)
		} else {
			b.WriteString(strings.Trim(strconv.QuoteRune(r), "'"))
		}
	}
	return b.String()
}

// sayf prints a line for the operator.
func (m *Migration) sayf(format string, args ...any) {
	_, _ = io.WriteString(m.Out, Printable(fmt.Sprintf(format, args...))+"\n") // a closed terminal must not stop a cutover
}

func indent(lines string) string {
	return "  " + strings.ReplaceAll(strings.TrimSpace(lines), "\n", "\n  ")
}

func joinIDs(ids []uint64) string {
	return lists.Join(ids, ",", func(id uint64) string { return strconv.FormatUint(id, 10) })
}
