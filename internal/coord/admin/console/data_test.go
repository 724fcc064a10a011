package console

import (
	"slices"
	"strings"
	"testing"

	"gopherwood/internal/platform/webui"
)

// TestDataForms: data are shown as they are best to read, or as somebody wants them.
func TestDataForms(t *testing.T) {
	many := strings.Repeat("a", dataShown+5)
	for _, tc := range []struct {
		name, data, as string
		want           string // the form
		text           string // its beginning
		forms          string
		left           int
	}{
		{"JSON", `{"a":[1,"ä"]}`, "", "json", "{\n  \"a\": [\n    1,\n    \"ä\"\n  ]\n}", "json text hex", 0},
		{"JSON as text", `{"a":1}`, "text", "text", `{"a":1}`, "json text hex", 0},
		{"JSON with something hidden", "{\"a\":\"\u202e\"}", "", "json", "{\n  \"a\": \"\\u{202e}\"\n}", "json text hex", 0},
		{"JSON with escapes", `["\u00e4\n"]`, "unescaped", "unescaped", "[\"ä\n\"]", "json text unescaped hex", 0},
		{"a number", "42", "", "text", "42", "text hex", 0},
		{"text as JSON", "no", "json", "text", "no", "text hex", 0},
		{"an unknown form", "no", "<b>", "text", "no", "text hex", 0},
		{"an address", "consumer%3A%2F%2F10.0.0.1%3Fa%3Db", "unescaped", "unescaped", "consumer://10.0.0.1?a=b", "text unescaped hex", 0},
		{"escaped bytes", `\xc3\xa4 \ud83d\ude00`, "unescaped", "unescaped", "ä 😀", "text unescaped hex", 0},
		{"no escapes", `100% \`, "unescaped", "unescaped", `100% \`, "text unescaped hex", 0},
		{"lines", "a\tb\r\nc\n", "", "text", "a\tb\r\nc\n", "text hex", 0},
		{"a bit of noise", "a long text with\x00 one", "", "text", `a long text with\x00 one`, "text hex", 0},
		{"bytes", "\x00\x01\xfe\xff", "", "hex", "00000000  00 01 fe ff ", "text hex", 0},
		{"bytes as text", "\x00\xff", "text", "text", `\x00\xff`, "text hex", 0},
		{"much", many, "", "text", many[:dataShown], "text hex", 5},
		{"much as hex", many, "hex", "hex", "00000000  61 61", "text hex", len(many) - dataShown/4},
		{"much JSON", `["` + many + `"]`, "", "text", `["aaa`, "text hex", 9},
	} {
		v := dataOf([]byte(tc.data), tc.as)
		if v.As != tc.want || !strings.HasPrefix(v.Text, tc.text) || !slices.Equal(v.Forms, strings.Fields(tc.forms)) || v.Left != tc.left || v.Size != len(tc.data) || v.Null {
			t.Errorf("%s: %s %.100q, forms %q, %d left; want %s %.100q, %s, %d", tc.name, v.As, v.Text, v.Forms, v.Left, tc.want, tc.text, tc.forms, tc.left)
		}
		if v.Plain && v.Raw != tc.data || v.Plain && v.Left > 0 {
			t.Errorf("%s: a form would have %.100q", tc.name, v.Raw)
		}
	}
	if v := dataOf(nil, ""); !v.Null || v.Size != 0 || v.Text != "" || !v.Plain {
		t.Errorf("null: %+v", v)
	}
	if v := dataOf([]byte{}, "hex"); v.Null || v.Size != 0 || v.Text != "" || !v.Plain {
		t.Errorf("empty: %+v", v)
	}
}

func TestVisible(t *testing.T) {
	for text, want := range map[string]string{
		"": "", "ä – 語 😀": "ä – 語 😀", "a\nb\x7f": `a\x0ab\x7f`, "\u202eexe.txt": `\u{202e}exe.txt`, "a\u00a0b\ufeff": "a\u00a0b\\u{feff}", "a\xffb\xc3": `a\xffb\xc3`, "a\ufffd": `a\u{fffd}`,
		"山田\u3000太郎": "山田\u3000太郎", "می\u200cروم": "می\u200cروم", "👩\u200d💻": "👩\u200d💻", "שלום\u200f!": "שלום\u200f!",
		"a\u200cb": `a\u{200c}b`, "語\u202e": `語\u{202e}`,
	} {
		if got := webui.Visible(text); got != want {
			t.Errorf("%q: %s, want %s", text, got, want)
		}
	}
}

func TestNames(t *testing.T) {
	for name, want := range map[string]string{
		"a b": "a b", "a  b": "a␣␣b", " a b": "␣a b", "a b ": "a b␣", " ": "␣", "/a / b/c d": "/a␣/␣b/c d",
		"a␣": `a\u{2423}`, "<a\u00a0b": "&lt;a<span class=\"space\" title=\"U+00A0\">\u00a0</span>b",
		"café": "café", "café\u200b": `café\u{200b}`, "ab\ufe0f": `ab\u{fe0f}`, "\u3164": `\u{3164}`,
		"a\u2800b": `a\u{2800}b`, "日本\u200b": `日本\u{200b}`, "<\u0301": "&lt;\u0301",
		"👩\u200d💻": "👩\u200d💻", "❤\ufe0f\u200d🔥": "❤\ufe0f\u200d🔥", "ខ្មែរ": "ខ្មែរ", "한": "한",
		"cafe\u0301":   "caf<span class=\"space\" title=\"U+0065 U+0301\">e\u0301</span>",
		"\u1112\u1161": "<span class=\"space\" title=\"U+1112 U+1161\">\u1112\u1161</span>",
		"می\u200cروم":  "م<span class=\"space\" title=\"U+06CC U+200C\">ی\u200c</span>روم",
		"ไทย\u200bดี":  "ไท<span class=\"space\" title=\"U+0E22 U+200B\">ย\u200b</span>ดี",
	} {
		if got := string(webui.MarkedName(name)); got != want {
			t.Errorf("%q: %s, want %s", name, got, want)
		}
		if !confirms(name, name) || !confirms(webui.Name(name), name) || confirms("", name) || confirms("x", name) {
			t.Errorf("%q: the wrong texts confirm its deletion", name)
		}
	}
	if !confirms("山田 太郎", "山田\u3000太郎") || !confirms(`a\u{200c}b`, "a\u200cb") || !confirms("é", "e\u0301") {
		t.Error("a name as it appears does not confirm a deletion")
	}
}

func TestCount(t *testing.T) {
	for n, want := range map[int64]string{0: "0", 7: "7", 999: "999", 1000: "1,000", 12345: "12,345", 1234567: "1,234,567", -5: "-5", -123: "-123", -1234: "-1,234", -123456: "-123,456"} {
		if got := webui.Count(n); got != want {
			t.Errorf("%d: %s", n, got)
		}
	}
	for n, want := range map[int]string{0: "0 B", 1023: "1023 B", 1024: "1.0 KiB", 10 << 20: "10 MiB", 3 << 40: "3.0 TiB", 5000 << 40: "4.9 PiB"} {
		if got := webui.Bytes(n); got != want {
			t.Errorf("%d: %s, want %s", n, got, want)
		}
	}
	for v, want := range map[float64]string{-1: "–", 0: "0", 0.01: "<0.1", 0.5: "0.5", 3: "3", 9.96: "10", 12.5: "13", 12345: "12,345"} {
		if got := rate(v); got != want {
			t.Errorf("%v a second: %s, want %s", v, got, want)
		}
	}
}
