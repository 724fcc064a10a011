package arkcmd

import (
	"io"
	"os"
	"strings"
	"testing"

	"gopherwood/ark"
	"gopherwood/internal/platform/cliutil"
)

func TestDryRunChecksTheCertificate(t *testing.T) {
	t.Chdir(t.TempDir())
	run := func(args string) error {
		cmd := NewCommand()
		cmd.SetOut(io.Discard)
		cmd.SetErr(io.Discard)
		cmd.SetArgs(strings.Fields(args))
		return cmd.Execute()
	}
	const wildcard = " --tls-cert ours/server-_wildcard.ark.svc.pem"
	for _, c := range []struct{ args, want string }{
		{"certs ours --server *.ark.svc", ""},
		{"certs theirs --server *.ark.svc", ""},
		{"certs ours --writer *.ark.svc", "not a valid name"},
		{"certs ours --server a.*.svc", "not a valid name"},
		{"serve --dry-run --masters 1=a.ark.svc --tls-ca ours/ca.pem" + wildcard, ""},
		{"serve --dry-run --masters 1=a.other.svc --tls-ca ours/ca.pem" + wildcard, "not valid for a.other.svc"},
		{"serve --dry-run --masters 1=a.ark.svc --tls-ca theirs/ca.pem" + wildcard, "no CA"},
		{"serve --dry-run --masters 1=a.ark.svc --tls-ca ours/ca.pem --tls-cert ours/admin.pem", "not valid for"},
		{"serve --dry-run --copies 2", "--copies"},
	} {
		if err := run(c.args); (err == nil) != (c.want == "") || (err != nil && !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: %v, want %q", c.args, err, c.want)
		}
	}
	if _, err := os.Stat("ark-data"); err == nil {
		t.Error("a dry run has made the data directory")
	}
}

func TestTLSVariables(t *testing.T) {
	for _, part := range []string{"CERT", "KEY", "CA"} {
		t.Setenv("GOPHERWOOD_ARK_TLS_"+part, part)
	}
	for flags, want := range map[cliutil.PEMFiles]ark.TLS{
		{}:             {CertFile: "CERT", KeyFile: "KEY", CAFile: "CA"},
		{Cert: "mine"}: {CertFile: "mine", CAFile: "CA"},
		{CA: "mine"}:   {CertFile: "CERT", KeyFile: "KEY", CAFile: "mine"},
	} {
		config, err := (&arkShell{servers: "a", tls: flags}).config()
		if err != nil || *config.TLS != want {
			t.Errorf("%+v: %+v, %v", flags, config.TLS, err)
		}
	}
}
