package console

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"gopherwood/history/change"
	"gopherwood/internal/platform/lists"
	"gopherwood/internal/platform/textdiff"
	"gopherwood/internal/platform/webui"
	"gopherwood/zk"
)

// changeView is one change of a znode.
type changeView struct {
	Verb  string
	Tone  string   // "good", "bad" or ""
	Path  string   // "": the page's own
	Facts []string // such as the version and the size
	Lines []diffLine
	Notes []string // why something is not shown
}

// diffLine is a line of a diff. Its text is safe to show.
type diffLine struct {
	Class string // "del", "ins", "same" or "hunk"
	Text  string
}

var verbs = map[change.Op][2]string{
	change.OpCreate: {"Created", "good"}, change.OpDelete: {"Deleted", "bad"}, change.OpSetData: {"Data changed"},
	change.OpSetACL: {"ACL changed"}, change.OpSetSequence: {"Sequence counter raised"},
}

func changeOf(c *change.Change) changeView {
	v := changeView{Verb: verbs[c.Op][0], Tone: verbs[c.Op][1]}
	before, after := cmp.Or(c.Before, &change.Node{}), cmp.Or(c.After, &change.Node{})
	switch {
	case before.Withheld || after.Withheld:
		v.Notes = append(v.Notes, "Withheld: you need read permission under both the ACL of that time and today’s.")
	case c.Op == change.OpSetACL:
		v.compareACLs(before.ACL, after.ACL)
	case c.Op == change.OpSetSequence:
		v.Facts = append(v.Facts, fmt.Sprintf("%d → %d", before.Sequence, after.Sequence))
	case c.Op == change.OpSetData:
		v.Facts = append(v.Facts, fmt.Sprintf("version %d → %d", before.Stat.Version, after.Stat.Version), sizeOf(before)+" → "+sizeOf(after))
		v.compareData(before, after)
	default:
		v.describe(cmp.Or(c.After, before)) // a deletion has nothing after it
		v.compareData(before, after)
	}
	return v
}

func sizeOf(n *change.Node) string {
	if n.Data == nil && !n.Excluded {
		return "null"
	}
	return webui.Bytes(n.Stat.DataLength)
}

// describe lists what is special about a znode that was created or deleted.
func (v *changeView) describe(n *change.Node) {
	if n.Kind != change.Persistent {
		v.Facts = append(v.Facts, strings.Replace(n.Kind.String(), "ttl", "TTL", 1))
	}
	if n.Stat.Version != 0 {
		v.Facts = append(v.Facts, fmt.Sprintf("version %d", n.Stat.Version))
	}
	if n.Stat.DataLength == 0 {
		v.Facts = append(v.Facts, "no data")
	} else {
		v.Facts = append(v.Facts, sizeOf(n))
	}
	if !slices.Equal(n.ACL, zk.OpenACL()) {
		v.Facts = append(v.Facts, "ACL "+shortened(lists.Join(n.ACL, "; ", rights)))
	}
}

// compareACLs never shows password hashes, so a changed password is a removed and an added line that look the same.
func (v *changeView) compareACLs(before, after []zk.ACL) {
	for _, a := range before {
		if slices.Contains(after, a) {
			v.addLine("same", rights(a))
		} else {
			v.addLine("del", rights(a))
		}
	}
	for _, a := range after {
		if !slices.Contains(before, a) {
			v.addLine("ins", rights(a))
		}
	}
	v.cutLines()
}

var classes = map[textdiff.Kind]string{textdiff.Same: "same", textdiff.Removed: "del", textdiff.Added: "ins"}

func (v *changeView) compareData(before, after *change.Node) {
	old, now := before.Data, after.Data
	switch {
	case before.Excluded || after.Excluded:
		v.Notes = append(v.Notes, "The data was not recorded: this path is excluded from history (--history-exclude).")
		return
	case bytes.Equal(old, now):
		if len(old) > 0 {
			v.Notes = append(v.Notes, "The same data was written again.")
		}
		return
	case !isText(old) || !isText(now):
		old, now = v.dumps(old, now)
	default:
		if a, b := indented(old), indented(now); a != nil && b != nil && !bytes.Equal(a, b) {
			old, now, v.Facts = a, b, append(v.Facts, "JSON, shown indented")
		}
	}
	if !bytes.HasSuffix(old, newline) && !bytes.HasSuffix(now, newline) { // then its absence is no news
		old, now = terminated(old), terminated(now)
	}
	for _, line := range textdiff.Unified(old, now) {
		switch {
		case line.Kind == textdiff.Note:
			v.addLine("hunk", strings.TrimSpace(line.Text))
		case line.Kind != textdiff.Hunk:
			v.addLine(classes[line.Kind], line.Text)
		case !firstHunk.MatchString(line.String()):
			v.addLine("hunk", line.String())
		}
	}
	v.cutLines()
}

// firstHunk is the header of a hunk that begins with the first line, which needs none.
var firstHunk = regexp.MustCompile(`^@@ -[01][, ]`)

var newline = []byte("\n")

func terminated(text []byte) []byte {
	if len(text) == 0 {
		return nil
	}
	return append(slices.Clip(text), '\n')
}

func isText(data []byte) bool { return utf8.Valid(data) && bytes.IndexByte(data, 0) < 0 }

// dumps returns hex dumps of two binary values, from about where they begin to differ.
func (v *changeView) dumps(before, after []byte) (a, b []byte) {
	from := 0
	for from < min(len(before), len(after)) && before[from] == after[from] {
		from++
	}
	from -= from % hexRow
	v.Facts = append(v.Facts, "binary")
	if end := from + hexBytesShown; from > 0 || end < max(len(before), len(after)) {
		v.Notes = append(v.Notes, fmt.Sprintf("Only up to %d bytes from offset %d are shown.", hexBytesShown, from))
	}
	dump := func(data []byte) (text []byte) {
		for at := from; at < min(len(data), from+hexBytesShown); at += hexRow {
			_, row, _ := strings.Cut(hex.Dump(data[at:min(at+hexRow, len(data))]), " ")
			text = fmt.Appendf(text, "%08x %s", at, row)
		}
		return text
	}
	return dump(before), dump(after)
}

// hexRow is the bytes in a line of hex.Dump.
const hexRow = 16

// indented spreads a JSON document of one line over many, so that a diff shows the fields that changed. It returns nil for
// other values, except empty ones.
func indented(data []byte) []byte {
	if len(data) == 0 {
		return []byte{}
	}
	depth := bytes.Count(data, []byte("[")) + bytes.Count(data, []byte("{")) // at most
	var b bytes.Buffer
	if data[0] != '{' && data[0] != '[' || bytes.Contains(bytes.TrimSpace(data), newline) || depth*len(data) > maxIndentWork || json.Indent(&b, data, "", "  ") != nil {
		return nil
	}
	return b.Bytes()
}

func (v *changeView) addLine(class, text string) {
	v.Lines = append(v.Lines, diffLine{class, webui.Spelled(shortened(text), "\t")})
}

func (v *changeView) cutLines() {
	if len(v.Lines) > diffLinesShown {
		v.Lines = slices.Clone(v.Lines[:diffLinesShown])
		v.Notes = append(v.Notes, "The rest is not shown; use gopherwood diff, or gopherwood get --at for the whole value.")
	}
}

// shortened bounds one line.
func shortened(text string) string {
	if len(text) <= lineBytesShown {
		return text
	}
	head := beginning([]byte(text), lineBytesShown)
	return head + " (" + webui.Bytes(len(text)-len(head)+len("…")) + " more)"
}

// beginning cuts data to at most limit bytes and an ellipsis, without splitting a character.
func beginning(data []byte, limit int) string {
	if len(data) <= limit {
		return string(data)
	}
	n := limit
	for n > limit-utf8.UTFMax && !utf8.RuneStart(data[n]) {
		n--
	}
	return string(data[:n]) + "…"
}

// size is roughly the bytes that the change takes in a page.
func (v *changeView) size() int {
	n := len(v.Path)
	for _, line := range v.Lines {
		n += len(line.Text) + len(line.Class)
	}
	return n
}
