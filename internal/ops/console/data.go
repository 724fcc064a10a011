package console

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"gopherwood/internal/webui"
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
	if len(data) == 0 {
		v.Plain = true
		return v
	}
	text := utf8.Valid(data) && webui.Spelled(string(data), "\r\n\t") == string(data)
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

// mostlyText says whether data are better read as text: what is none of it is less than a tenth.
func mostlyText(data []byte) bool {
	odd := 0
	for text := data; len(text) > 0; {
		r, n := utf8.DecodeRune(text)
		if r == utf8.RuneError && n == 1 || r < ' ' && !strings.ContainsRune("\r\n\t", r) {
			odd++
		}
		text = text[n:]
	}
	return odd*10 < len(data)
}

// pair is a surrogate pair.
var pair = regexp.MustCompile(`^\\u[dD][89abAB][0-9a-fA-F]{2}\\u[dD][c-fC-F][0-9a-fA-F]{2}`)

// unescaped is a text with %2F and \n, \" or \u00e4 as what they stand for.
func unescaped(text string) string {
	if plain, err := url.PathUnescape(text); err == nil {
		text = plain
	}
	var b strings.Builder
	for text != "" {
		if text[0] != '\\' || len(text) < 2 {
			at := strings.IndexByte(text[1:], '\\') + 1
			if at == 0 {
				at = len(text)
			}
			b.WriteString(text[:at])
			text = text[at:]
			continue
		}
		switch r, wide, rest, err := strconv.UnquoteChar(text, '"'); {
		case err == nil && (wide || r < utf8.RuneSelf):
			b.WriteRune(r)
			text = rest
		case err == nil: // \xc3
			b.WriteByte(byte(r))
			text = rest
		case pair.MatchString(text): // as JSON has what UTF-16 needs two of
			high, _ := strconv.ParseUint(text[2:6], 16, 16)
			low, _ := strconv.ParseUint(text[8:12], 16, 16)
			b.WriteRune(utf16.DecodeRune(rune(high), rune(low)))
			text = text[12:]
		default: // as \/ of JSON, or none at all
			b.WriteByte(text[1])
			text = text[2:]
		}
	}
	return b.String()
}
