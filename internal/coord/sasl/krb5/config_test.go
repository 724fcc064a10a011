package krb5

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// confOf writes a krb5.conf, and other files by name and text. DIR stands for their directory.
func confOf(t *testing.T, text string, others ...string) Realms {
	t.Helper()
	dir := t.TempDir()
	for files := append(others, "krb5.conf", text); len(files) > 0; files = files[2:] {
		name := filepath.Join(dir, files[0])
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(strings.ReplaceAll(files[1], "DIR", dir)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return Realms{File: filepath.Join(dir, "krb5.conf")}
}

func TestRealms(t *testing.T) {
	kdc := func(host string) string { return "[realms]\nA = {\nkdc = " + host + "\n}\n" }
	const home = "[libdefaults]\ndefault_realm = A\n"
	for name, c := range map[string]struct {
		text       string
		others     []string
		realm, kdc string
		want, err  string
	}{
		"forms of an address":     {text: home + kdc("a b:750 tcp/c [::1] # d"), want: "A A[a:88 b:750 c:88 [::1]:88]"},
		"the first setting wins":  {text: "# default_realm = C\r\n" + home + "default_realm = B\r\n", want: "A"},
		"braces on their own":     {text: "[realms]\nA =\n{\nkdc = a\n}\nB =\n{\nkdc = b\n}\n" + home, want: "A A[a:88] B[b:88]"},
		"nested braces":           {text: "[libdefaults]\nB = {\ndefault_realm = B\n}\ndefault_realm = A\n[realms]\nA = {\nnames = {\nkdc = x\n}\nkdc = a\n}", want: "A A[a:88]"},
		"other sections":          {text: "[appdefaults]\ndefault_realm = B\n[logging]\nkdc = FILE:/log\n" + home, want: "A"},
		"include":                 {text: "[libdefaults]\ninclude DIR/more\ninclude DIR/missing\ndefault_realm = A", others: []string{"more", kdc("a")}, want: "A A[a:88]"},
		"includedir":              {text: "includedir DIR/d\nincludedir DIR/missing\n" + home, others: []string{"d/a-1", kdc("a"), "d/b.conf", kdc("b"), "d/c.rpmsave", kdc("c"), "d/.d.conf", kdc("d")}, want: "A A[a:88 b:88]"},
		"an include of itself":    {text: "include DIR/krb5.conf", err: "includes are nested more than 8 deep"},
		"realm and kdc override":  {text: home + kdc("a"), realm: "B", kdc: "b:c:750:d", want: "B B[b:88 c:750 d:88]"},
		"a realm alone does not":  {text: home + kdc("a"), realm: "B", want: "A A[a:88]"},
		"they need no valid file": {text: "include DIR/krb5.conf", realm: "B", kdc: "b", want: "B B[b:88]"},
	} {
		r := confOf(t, c.text, c.others...)
		r.Realm, r.KDC = c.realm, c.kdc
		conf, _, err := r.load()
		checkError(t, name, err, c.err)
		got := conf.LibDefaults.DefaultRealm
		for _, realm := range conf.Realms {
			got += fmt.Sprintf(" %s%v", realm.Realm, realm.KDC)
		}
		if got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestWhichConfiguration(t *testing.T) {
	missing := filepath.Join(t.TempDir(), "missing")
	t.Setenv("KRB5_CONFIG", confOf(t, "[libdefaults]\ndefault_realm = VARIABLE").File)
	for want, r := range map[string]Realms{"VARIABLE": {}, "PROPERTY": confOf(t, "[libdefaults]\ndefault_realm = PROPERTY")} {
		if got := r.policy().defaultRealm; got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
	_, err := NewInitiator(nil, Realms{File: missing})
	checkError(t, "a named file that is missing", err, missing+" cannot be read")
	t.Setenv("KRB5_CONFIG", missing)
	_, err = NewInitiator(nil, Realms{})
	checkError(t, "no default file", err, "")
}

func TestPolicy(t *testing.T) {
	for text, want := range map[string]string{
		"": "[18 17 20 19] 5m0s",
		"permitted_enctypes = aes256-cts rc4-hmac":                "[18] 5m0s",
		"permitted_enctypes = 17, AES256-CTS-HMAC-SHA384-192":     "[17 20] 5m0s",
		"permitted_enctypes = DEFAULT -aes128-cts":                "[18 20 19] 5m0s",
		"permitted_enctypes = +aes":                               "[18 17 20 19] 5m0s",
		"permitted_enctypes = rc4-hmac\npermitted_enctypes = aes": "[] 5m0s",
		"clockskew = 60\nclockskew = 30":                          "[18 17 20 19] 1m0s",
		"clockskew = 600":                                         "[18 17 20 19] 5m0s",
		"clockskew = soon":                                        "[18 17 20 19] 5m0s",
	} {
		if p := confOf(t, "[libdefaults]\n"+text).policy(); fmt.Sprint(p.etypes, p.skew) != want {
			t.Errorf("%q: %v %v, want %s", text, p.etypes, p.skew, want)
		}
	}
}
