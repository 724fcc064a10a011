package console

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"gopherwood/internal/platform/webui"
)

// dataView is a node's data in one of the forms that people read.
type dataView struct {
	Size  int
	Null  bool
	As    string   // the form that is shown
	Forms []string // that these data have
	Text  string
	Raw   string // if Plain
	Left  int    // bytes beyond what is shown
	Plain bool   // Text is all there is, and a form gives it back as it was
	CRLF  bool   // its lines end as Windows has them
}

// dataOf shows data as asked for, or as it is best to read.
func dataOf(data []byte, as string) dataView {
	v := dataView{Size: len(data), Null: data == nil, Left: max(0, len(data)-dataShown)}
	text := utf8.Valid(data) && !bytes.ContainsFunc(data, isControl)
	lines, crlf := bytes.Count(data, []byte("\n")), bytes.Count(data, []byte("\r\n"))
	v.CRLF = crlf > 0
	v.Plain = text && v.Left == 0 && (crlf == 0 || crlf == lines) && bytes.Count(data, []byte("\r")) == crlf
	if v.Plain {
		v.Raw = string(data)
	}
	isJSON := v.Left == 0 && json.Valid(data) && strings.ContainsAny(string(data[:1]), "{[ \t\r\n")
	if isJSON {
		v.Forms = append(v.Forms, "json")
	}
	v.Forms = append(v.Forms, "text")
	if bytes.ContainsAny(data, `%\`) {
		v.Forms = append(v.Forms, "unescaped")
	}
	v.Forms = append(v.Forms, "hex")
	shown := data[:len(data)-v.Left]
	switch {
	case as == "text", as == "unescaped", as == "hex", as == "json" && isJSON:
		v.As = as
	case isJSON:
		v.As = "json"
	case mostlyText(shown):
		v.As = "text"
	default:
		v.As = "hex"
	}
	switch v.As {
	case "json":
		var b bytes.Buffer
		_ = json.Indent(&b, shown, "", "  ") // it is valid
		v.Text = webui.Spelled(b.String(), "\r\n\t")
	case "text":
		v.Text = webui.Spelled(string(shown), "\r\n\t")
	case "unescaped":
		v.Text = webui.Spelled(unescaped(string(shown)), "\r\n\t")
	default:
		v.Text = hex.Dump(shown[:min(len(shown), dataShown/4)])
		v.Left = max(0, len(data)-dataShown/4)
	}
	return v
}

// isControl reports whether r is a control character that does not occur in text.
func isControl(r rune) bool { return unicode.IsControl(r) && !strings.ContainsRune("\r\n\t", r) }

// mostlyText says whether data are better read as text: what is none of it is less than a tenth.
func mostlyText(data []byte) bool {
	odd := 0
	for _, r := range string(data) {
		if r == utf8.RuneError || isControl(r) {
			odd++
		}
	}
	return odd*10 < len(data)
}

// escape matches a surrogate pair, as JSON has them, or any other escape sequence.
var escape = regexp.MustCompile(`(?s)\\(u[dD][89abAB]\w\w\\u\w{4}|u\w{4}|U\w{8}|x\w\w|[0-7]{3}|.)`)

// unescaped is a text with %2F and \n, \" or \u00e4 as what they stand for.
func unescaped(text string) string {
	if plain, err := url.PathUnescape(text); err == nil {
		text = plain
	}
	return escape.ReplaceAllStringFunc(text, func(sequence string) string {
		plain, err := strconv.Unquote(`"` + sequence + `"`)
		if err != nil && json.Unmarshal([]byte(`"`+sequence+`"`), &plain) != nil {
			return sequence[1:]
		}
		return plain
	})
}
