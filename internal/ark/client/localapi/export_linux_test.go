package localapi

import (
	"log/slog"
	"maps"
	"slices"
	"syscall"
	"testing"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/client/access"
	"gopherwood/internal/ark/client/unixmode"
	"gopherwood/internal/platform/test/testenv"
)

// Operations returns the names of all requests.
func Operations() []string { return slices.Collect(maps.Keys(operations)) }

// Request sends a request, and returns the names and data that it has revealed. An open file is read, or written and
// committed.
type Request func(h map[string]any, names ...string) (revealed []string, errno syscall.Errno)

// Serve starts the local API of a client, and returns a function that connects to it as any user.
func Serve(t *testing.T, c *client.Client) func(*testing.T, unixmode.User) Request {
	cfg := Config{Socket: testenv.SocketPath(t), AllowOther: true, Memory: 256 << 20}
	cfg.Logger = slog.New(slog.DiscardHandler)
	s, err := Listen(c, cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close(t.Context()) }) // which has ended, so it does not wait
	return func(t *testing.T, user unixmode.User) Request {
		p := (&api{world: &world{T: t}, s: s}).as(caller{Caller: access.Caller{User: user}})
		return func(h head, names ...string) ([]string, syscall.Errno) {
			r := p.call(h, names...)
			if r.Handle != 0 && h["mode"] == "r" {
				r = p.call(head{"op": "read", "handle": r.Handle, "starts": []int{0}, "ends": []int{100}})
			} else if r.Handle != 0 {
				p.write(r.Handle, "new")
				r = p.call(commit(r.Handle))
			}
			return append(r.names, string(p.buffer[:100])), r.errno()
		}
	}
}
