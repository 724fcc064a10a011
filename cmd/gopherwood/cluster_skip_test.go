package main

import (
	"errors"
	"io"
	"log/slog"
	"net/http/httptest"
	"strings"
	"testing"

	"gopherwood/internal/platform/cliutil"
	"gopherwood/replica"
	"gopherwood/replica/admin"
)

// fragile counts commands, and panics on long ones.
type fragile struct{ count int }

func (f *fragile) Apply(c replica.Command) any {
	if f.count++; len(c.Data) > 100 {
		panic("too long")
	}
	return f.count
}

func (*fragile) View() (replica.View, error) { return nil, errors.ErrUnsupported }
func (*fragile) Restore(io.Reader) error     { return errors.ErrUnsupported }

func TestOperatorSkipsAPoisonCommand(t *testing.T) {
	cluster := func(code int, want string, args ...string) {
		t.Helper()
		got := run(t.Context(), "", append([]string{"cluster"}, args...)...)
		words := strings.Join(strings.Fields(got.out+got.err), " ")
		if got.code != code || !strings.Contains(words, want) {
			t.Errorf("%v: %+v; want code %d and %q", args, got, code, want)
		}
	}
	start := func(dir, name string) *replica.Replica {
		config := replica.Config{Dir: dir, ServerID: 1, Name: name, Version: 3, Priority: 7}
		config.Logger = slog.New(slog.DiscardHandler)
		r, err := replica.Start(config, &fragile{})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { r.Close() })
		return r
	}
	old, rebuilt, poison := t.TempDir(), t.TempDir(), strings.Repeat("x", 100)+"end"
	r := start(old, "jobs")
	for _, command := range []string{"harmless", poison} {
		_, _ = r.Do(t.Context(), []byte(command))
	}
	failure, ok := errors.AsType[*replica.MachineError](r.Err())
	if r.Close(); !ok {
		t.Fatal(r.Err())
	}
	id := failure.Command.String()

	cluster(0, "103 bytes", "recover", old, "--dry-run", "--skip-command", id)
	cluster(0, "ID "+id, "log", "dump", "--data-dir", old)
	cluster(0, poison, "log", "dump", "--data-dir", old, "--command", id)
	cluster(1, "no command 99:1:1:0001", "log", "dump", "--data-dir", old, "--command", "99:1:1:0001")
	cluster(cliutil.ExitUsage, "looks like", "recover", old, "--dry-run", "--skip-command", "5")
	skip := []string{"recover", old, "--data-dir", rebuilt, "--skip-command", id, "--rename", "copy"}
	cluster(10, "other results", skip...)
	cluster(0, "other results", append(skip, "--allow-data-loss")...)

	r = start(rebuilt, "copy")
	if count, err := r.Do(t.Context(), []byte("next")); count != 2 {
		t.Errorf("the next command is number %v: %v", count, err)
	}
	server := httptest.NewServer(admin.Handler(r, admin.Options{}))
	defer server.Close()
	cluster(0, "3 7 copy", "members", "--admin", server.Listener.Addr().String())
}
