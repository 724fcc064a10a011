package zkcli

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gopherwood/internal/coord/cli/clitest"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/zk"
)

func TestZKWords(t *testing.T) {
	for line, want := range map[string][]string{
		"":                      nil,
		"  ls  / ":              {"ls", "/"},
		`set /a "x 'y' z" ''`:   {"set", "/a", "x 'y' z", ""},
		`set /a {"k":"a b"}`:    {"set", "/a", `{"k":"a`, `b"}`},
		`set /a "not closed me`: {"set", "/a", `"not`, "closed", "me"},
	} {
		if got := zkWords(line); !slices.Equal(got, want) {
			t.Errorf("%s: %q, want %q", line, got, want)
		}
	}
}

// TestZKLogin: who logs in, and whether with TLS, is in the places where ZooKeeper's scripts have it.
func TestZKLogin(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) string {
		t.Helper()
		file := filepath.Join(dir, name)
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return file
	}
	jaas := write("jaas.conf", `Client { org.apache.zookeeper.server.auth.DigestLoginModule required username="bob" password="sesame"; };`)
	expanded := write("expanded.conf", `Client { org.apache.kafka.common.security.plain.PlainLoginModule required username="${user.name}${n}" password="x"; };`)
	write("java.env", `export JVMFLAGS="-Djava.security.auth.login.config=`+jaas+`"`)
	write("zoo.cfg", "dataDir="+dir)
	properties := write("client.properties", "# for clients\nzookeeper.client.secure=true\nzookeeper.ssl.trustStore.location=/none\n")
	for _, tt := range []struct {
		env       map[string]string
		file      string
		user, err string
	}{
		{},
		{env: map[string]string{"CLIENT_JVMFLAGS": "-Djava.security.auth.login.config=" + jaas}, user: "bob"},
		{env: map[string]string{"ZOOCFGDIR": dir}, user: "bob"},
		{env: map[string]string{"CLIENT_JVMFLAGS": "-Dn=2 -Djava.security.auth.login.config=" + expanded, "USER": "ann"}, user: "ann2"},
		{env: map[string]string{"CLIENT_JVMFLAGS": "-Djava.security.auth.login.config=" + expanded}, err: "that is not defined"},
		{file: properties, err: "/none"},
		{env: map[string]string{"JVMFLAGS": "-Dzookeeper.client.secure=true -Dzookeeper.ssl.trustStore.location=/none"}, err: "/none"},
	} {
		login, err := findZKLogin(func(name string) string { return tt.env[name] }, tt.file)
		if (err == nil) != (tt.err == "") || err != nil && !strings.Contains(err.Error(), tt.err) {
			t.Errorf("%+v: %v", tt, err)
		}
		if (login.sasl != nil) != (tt.user != "") || login.sasl != nil && login.sasl.User != tt.user {
			t.Errorf("%+v: %+v", tt, login.sasl)
		}
	}
}

func TestZKComplete(t *testing.T) {
	s := clitest.FakeServer(t)
	for _, path := range []string{"/app", "/apple", "/b"} {
		s.Do(zk.OpCreate, path, "")
	}
	z := &zkCli{out: io.Discard, timeout: zkCliTimeout}
	if err := z.connect(t.Context(), os.Getenv(cliutil.ServerVariable)); err != nil {
		t.Fatal(err)
	}
	defer z.close()
	for line, want := range map[string]string{"printw": "printwatches ", "ls /a": "ls /app", "ls /b": "ls /b", "ls /x": "ls /x", "get": "get"} {
		if got := z.complete(t.Context(), line); got != want {
			t.Errorf("%q: %q, want %q", line, got, want)
		}
	}
}
