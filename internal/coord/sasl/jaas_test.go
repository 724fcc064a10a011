package sasl

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

const someJAAS = `/* ZooKeeper's
   guide */
Server {
    org.apache.zookeeper.server.auth.DigestLoginModule required
    user_super="adminsecret" // the administrator
    user_bob="bob;secret=\"x\"";
};
# another
Client { com.sun.security.auth.module.Krb5LoginModule REQUIRED useKeyTab=true keyTab='/etc/zk.keytab' storeKey=true useTicketCache=false
    principal="zookeeper/host@EXAMPLE.COM"; com.ibm.security.auth.module.Krb5LoginModule optional; };
`

func TestJAAS(t *testing.T) {
	sections, err := ParseJAAS(someJAAS)
	if err != nil {
		t.Fatal(err)
	}
	if got := slices.Sorted(maps.Keys(sections)); !slices.Equal(got, []string{"Client", "Server"}) {
		t.Fatalf("sections %v", got)
	}
	server, client := sections["Server"], sections["Client"]
	if len(server) != 1 || !server[0].IsDigest() || server[0].Flag != "required" || server[0].Options["user_bob"] != `bob;secret="x"` {
		t.Errorf("Server: %+v", server)
	}
	if len(client) != 2 || !client[0].IsKrb5() || client[0].Option("keytab") != "/etc/zk.keytab" || client[0].Option("useTicketCache") != "false" || len(client[1].Options) != 0 {
		t.Errorf("Client: %+v", client)
	}
	users := NewUsers()
	if err := server[0].AddTo(users); err != nil || users.Len() != 2 {
		t.Errorf("%d users, %v", users.Len(), err)
	}
}

func TestBadJAAS(t *testing.T) {
	for text, want := range map[string]string{
		"Server":                               "line 1: expected {",
		"Server {":                             "line 1: expected the class of a module, or }",
		"{":                                    "line 1: expected the name of a section",
		"Server {\n a.B sesame x=y; };":        "line 2: expected required,",
		"Server {\n a.B required x=y }":        "line 2: expected an option, or ;",
		"Server {\n a.B required x y; };":      "line 2: expected =",
		"Server {\n a.B required x=; };":       "line 2: expected the value of an option",
		"Server {\n a.B required x=\"sesame\n": "line 2: unterminated string",
		"Server {\n a.B required x=\"sesame":   "line 2: unterminated string",
		"Server { a.B required; }":             "line 1: expected ;",
		"S { a.B required; };\nS { a.B":        "line 2: duplicate section \"S\"",
		"/* \n\n":                              "line 1: expected */",
		"\xff":                                 "line 1: non-ASCII characters in an unknown legacy encoding;",
	} {
		_, err := ParseJAAS(text)
		if err == nil || !strings.HasPrefix(err.Error(), want) || strings.Contains(err.Error(), "sesame") {
			t.Errorf("%q: %v, want %s", text, err, want)
		}
	}
}

func TestJAASAsJavaReadsIt(t *testing.T) {
	for text, want := range map[string]string{
		`Client { }; S { a.B required x="1"; };`:          "1",
		`S { a.B required x="1" x="2"; };`:                "2",
		"S { a.B required// users\n x=1/* one */; };":     "1",
		"/ a comment\nS { a.B required x=/etc/a.b; };":    "/etc/a.b",
		`S { a.B required x="p\167\61\8"; };`:             "pw18",
		`S { a.B required x="${dir}${/}k${{self}}${"; };`: "/etc/k${{self}}${",
	} {
		sections, err := ParseJAAS(text)
		if err != nil || len(sections) != 1 {
			t.Errorf("%s: %v, %v", text, sections, err)
			continue
		}
		l := sections["S"][0]
		if err := l.Expand(map[string]string{"dir": "/etc"}); err != nil || l.Option("x") != want {
			t.Errorf("%s: %q, %v; want %q", text, l.Option("x"), err, want)
		}
	}
	l := Login{Options: map[string]string{"user_bob": "a${sesame}"}}
	if err := l.Expand(nil); err == nil || strings.Contains(err.Error(), "sesame") {
		t.Errorf("an undefined property: %v", err)
	}
	l, users := Login{Options: map[string]string{"user_a@b": "x", "user_bob": "x", "user_empty": ""}}, NewUsers()
	if skipped := l.AddTo(users); skipped == nil || users.Len() != 1 {
		t.Errorf("%d users; skipped: %v", users.Len(), skipped)
	}
}
