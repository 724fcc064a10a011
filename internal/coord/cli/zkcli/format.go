package zkcli

import (
	"fmt"
	"strings"
	"time"

	"gopherwood/internal/coord/cli/shell"
	"gopherwood/zk"
)

// javaDate is how Java prints a Date, in the local time zone.
const javaDate = "Mon Jan 02 15:04:05 MST 2006"

func (z *zkCli) printStat(s zk.Stat) {
	shell.WriteStat(z.out, s, func(ms int64) string { return time.UnixMilli(ms).Format(javaDate) })
}

// statIf prints the Stat of an operation if the option -s asks for it, and passes on the operation's error.
func (z *zkCli) statIf(a zkArgs, stat zk.Stat, err error) error {
	if err == nil && a.has("s") {
		z.printStat(stat)
	}
	return err
}

// hexTable is the table of get -x.
func hexTable(data []byte) string {
	const perRow = 16
	if len(data) == 0 {
		return ""
	}
	bytesRule, indent := strings.Repeat("-", 3*perRow+1), strings.Repeat(" ", 9)
	rule := "+--------+" + bytesRule + "+" + strings.Repeat("-", perRow) + "+"
	var b strings.Builder
	b.WriteString(indent + "+" + bytesRule + "+\n" + indent + "|")
	for i := range perRow {
		fmt.Fprintf(&b, "%3x", i)
	}
	b.WriteString(" |\n" + rule + "\n")
	for at := 0; at < len(data); at += perRow {
		row := data[at:min(at+perRow, len(data))]
		text := make([]byte, len(row))
		for i, c := range row {
			if text[i] = c; c < ' ' || c > '~' {
				text[i] = '.'
			}
		}
		fmt.Fprintf(&b, "|%08x| %-*s|%-*s|\n", at, 3*perRow, fmt.Sprintf("% x", row), perRow, text)
	}
	return b.String() + rule
}
