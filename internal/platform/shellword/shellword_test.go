package shellword

import (
	"os/exec"
	"testing"
)

func TestQuote(t *testing.T) {
	_, noShell := exec.LookPath("bash")
	for word, want := range map[string]string{
		"/var/lib/zoo-1_a.b:c@d,e=f+g%": "/var/lib/zoo-1_a.b:c@d,e=f+g%",
		"":                              "''",
		"a b":                           "'a b'",
		"it's":                          `'it'\''s'`,
		"~/*;$(echo x)`echo y`\\":       "'~/*;$(echo x)`echo y`\\'",
		"größe":                         "'größe'",
		"a\n1'\\":                       `$'a\0121\047\134'`,
		"\x1b[2J":                       `$'\033[2J'`,
		"a\u202eb":                      `$'a\342\200\256b'`,
	} {
		got := Quote(word)
		if got != want {
			t.Errorf("%q: %s, want %s", word, got, want)
		} else if noShell == nil {
			if read, err := exec.Command("bash", "-c", "printf '<%s>' "+got).Output(); err != nil || string(read) != "<"+word+">" {
				t.Errorf("bash reads %s as %q, %v", got, read, err)
			}
		}
	}
}
