package server

import (
	"log/slog"
	"strings"
	"testing"

	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

func TestOversizedRequestIsLogged(t *testing.T) {
	const limit = 4096
	data := strings.Repeat("x", 2*limit)
	set := request1(1, zk.OpSetData, setReq("/big", data))
	multi := request1(1, zk.OpMulti, multiOf(wire.Op{Type: zk.OpCreate, Path: "/first", Data: []byte(data), ACL: zk.OpenACL()}))
	for name, c := range map[string]struct {
		sent []byte
		want string // the end of the line
	}{
		"setData":            {set, " op=setData path=/big"},
		"control characters": {request1(1, zk.OpSetData, setReq("/a\n\x1b", data)), ` op=setData path="/a\n\x1b"`},
		"multi":              {multi, " op=multi path=/first"},
		"only the beginning": {set[:30], " op=setData path=/big"},
		"only the length":    {set[:wire.FrameHeaderSize], ""},
	} {
		for transport, g := range map[string]*Guard{"plain": nil, "TLS": anonymousGuard(t)} {
			t.Run(name+", "+transport, func(t *testing.T) {
				t.Parallel()
				log := &logged{}
				e := newEnsemble(t, 1, func(cfg *Config) { cfg.MaxFrame, cfg.Log = limit, slog.New(slog.NewTextHandler(log, nil)) })
				e.guard = g
				client := e.client(0)
				_, _ = client.nc.Write(c.sent) // the server may hang up before all is sent
				client.ended()
				e.members[0].server.Goroutines.Wait() // the reader logs after it has closed the connection
				if got := log.String(); !strings.Contains(got, "too long") || !strings.Contains(got, " limit=4096"+c.want+"\n") {
					t.Errorf("the log lacks %q:\n%s", c.want, got)
				}
			})
		}
	}
}
