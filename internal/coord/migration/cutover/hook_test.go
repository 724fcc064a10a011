//go:build unix

package cutover

import (
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"

	"gopherwood/internal/platform/member"
)

var hookServer = member.Line{ID: 2, Host: "zk2", PeerPort: 2888, ClientPort: 2181}

func TestShellHookIsNilWithoutCommand(t *testing.T) {
	if ShellHook("", io.Discard) != nil {
		t.Error("got a hook")
	}
}

func TestShellHookEnvironment(t *testing.T) {
	t.Setenv("INHERITED", "yes")
	t.Setenv("ZK_HOST", "stale")
	const command = `printf '%s|' "$ZK_ID" "$ZK_HOST" "$ZK_CLIENT" "$ZK_SERVERS" "$INHERITED"; echo stderr >&2`
	var out strings.Builder
	if err := ShellHook(command, &out)(t.Context(), hookServer, "ZK_SERVERS=a\nb"); err != nil {
		t.Fatal(err)
	}
	if want := "server 2: " + command + "\n2|zk2|zk2:2181|a\nb|yes|stderr\n"; out.String() != want {
		t.Errorf("output:\n got %q\nwant %q", &out, want)
	}
}

func TestShellHookKeepsHostNamesText(t *testing.T) {
	t.Chdir(t.TempDir())
	l := member.Line{ID: 1, Host: "a; touch x $(touch y) `touch z` \"'"}
	var out strings.Builder
	if err := ShellHook(`: $ZK_HOST; printf %s "$ZK_HOST"`, &out)(t.Context(), l); err != nil {
		t.Fatal(err)
	}
	if !strings.HasSuffix(out.String(), "\n"+l.Host) {
		t.Errorf("output = %q, want the host name unchanged", &out)
	}
	if files, _ := os.ReadDir("."); len(files) > 0 {
		t.Errorf("the host name ran as a command, and created %v", files)
	}
}

func TestShellHookFails(t *testing.T) {
	err := ShellHook("exit 3", io.Discard)(t.Context(), hookServer)
	exit, ok := errors.AsType[*exec.ExitError](err)
	if !ok || exit.ExitCode() != 3 || !strings.Contains(err.Error(), `"exit 3" for server 2`) {
		t.Errorf("error = %v, want the command, the server and exit status 3", err)
	}
}

func TestShellHookObeysContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := ShellHook("true", io.Discard)(ctx, hookServer); !errors.Is(err, context.Canceled) {
		t.Errorf("error = %v, want %v", err, context.Canceled)
	}
}
