package server

import (
	"io"
	"log/slog"
	"math"
	"net"
	"strings"
	"testing"

	"gopherwood/internal/coord/wire"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/zk"
)

// wideHello is the first frame of a client with use_xid_64. Its length does not count the compression byte.
func wideHello(compression bool) []byte {
	req := wire.ConnectRequest{ProtocolVersion: wire.ProtocolXid64, TimeOut: 10_000, Passwd: make([]byte, 16), HasReadOnly: true, ReadOnly: true}
	body := req.Append(nil)
	return append(wire.AppendBool(append(wire.AppendInt32(nil, int32(len(body))), body[:4]...), compression), body[4:]...)
}

// wideClient is a connection with 64-bit xids.
type wideClient struct{ *rawClient }

// openWide sends the handshake in two parts.
func openWide(t *testing.T, nc net.Conn, split int) wideClient {
	t.Helper()
	c, hello := newClient(t, nc), wideHello(false)
	c.write(hello[:split])
	c.write(hello[split:])
	var r wire.ConnectResponse
	d := wire.NewDecoder(c.frame())
	if r.Decode(&d); d.Err() != nil || r.ProtocolVersion != wire.ProtocolXid64 || r.SessionID == 0 || r.TimeOut != 10_000 {
		t.Fatalf("split at %d: %+v, %v", split, r, d.Err())
	}
	return wideClient{c}
}

func (c wideClient) post(xid int64, op zk.OpCode, r record) {
	c.t.Helper()
	b, mark := wire.BeginFrame(nil)
	if b = wire.AppendInt32(wire.AppendInt64(b, xid), int32(op)); r != nil {
		b = r.Append(b)
	}
	c.write(endFrame(b, mark))
}

// expect reads the next frame, and returns what follows its header.
func (c wideClient) expect(xid int64, code zk.Code) *wire.Decoder {
	c.t.Helper()
	d := wire.NewDecoder(c.frame())
	if got, _, gotCode := d.Int64(), d.Int64(), zk.Code(d.Int32()); got != xid || gotCode != code {
		c.t.Fatalf("xid %#x with %v, want %#x with %v", got, gotCode, xid, code)
	}
	return &d
}

func (c wideClient) expectEvent(want zk.EventType) {
	c.t.Helper()
	var ev wire.WatcherEvent
	d := c.expect(-1, zk.OK)
	if ev.Decode(d); ev.Type != want || ev.Path != "/a" || d.Remaining() != 0 {
		c.t.Fatalf("event %+v and %d bytes, want %v", ev, d.Remaining(), want)
	}
}

func TestXid64(t *testing.T) {
	for _, secure := range []bool{false, true} {
		e := withKeeper(t, 1, nil)
		if secure {
			e.guard = anonymousGuard(t)
		}
		c, other := openWide(t, e.dial(0), 9), e.client(0)
		c.post(-4, zk.OpAuth, &wire.AuthPacket{Scheme: "digest", Auth: []byte("ch:secret")})
		c.expect(-4, zk.OK)
		// The lower halves of most of these are the xids of events, pings, auth and setWatches.
		for _, xid := range []int64{1, math.MaxInt32, 1<<32 - 1, 1<<32 - 2, 1<<32 - 4, 1<<33 - 8, 1 << 32, math.MaxInt64 - 5} {
			c.post(xid, zk.OpCreate, createReq("/a", "data", zk.ModePersistent))
			c.post(xid+1, zk.OpGetData, &wire.ReadRequest{Path: "/a", Watch: true})
			c.post(-2, zk.OpPing, nil)
			c.post(xid+2, zk.OpSync, &wire.PathRequest{Path: "/"})
			c.expect(xid, zk.OK)
			if data := c.expect(xid+1, zk.OK).Buffer(); string(data) != "data" {
				t.Errorf("read %q", data)
			}
			c.expect(-2, zk.OK)
			c.expect(xid+2, zk.OK)

			other.get("/a", true) // one event goes to connections of both widths
			other.must(zk.OpDelete, &wire.Op{Type: zk.OpDelete, Path: "/a", Version: -1})
			c.expectEvent(zk.EventNodeDeleted)
			if got := other.seen(); !strings.HasPrefix(got, "NodeDeleted /a @") {
				t.Errorf("the other client got %q", got)
			}
			c.post(xid+3, zk.OpGetData, &wire.ReadRequest{Path: "/a"})
			c.post(xid+4, zk.OpSetData, setReq("/a", ""))
			c.expect(xid+3, zk.ErrNoNode)
			c.expect(xid+4, zk.ErrNoNode)
		}
		c.post(-8, zk.OpSetWatches, &wire.SetWatches{DataWatches: []string{"/a"}})
		c.expectEvent(zk.EventNodeDeleted)
		c.expect(-8, zk.OK)
		c.post(math.MaxInt64, zk.OpCloseSession, nil)
		c.expect(math.MaxInt64, zk.OK)
		c.ended()
	}
}

func TestXid64HandshakeInParts(t *testing.T) {
	e := withKeeper(t, 1, nil)
	for split := 1; split < len(wideHello(false)); split++ {
		c := openWide(t, e.pipe(0), split) // a pipe does not join writes
		c.post(1<<40, zk.OpGetData, &wire.ReadRequest{Path: keeperFlagsPath})
		if flags := c.expect(1<<40, zk.OK).Buffer(); string(flags) != advertised {
			t.Errorf("flags %q", flags)
		}
	}
}

func TestXid64Refused(t *testing.T) {
	for hint, on := range map[string]bool{"remove use_compression": true, "set keeperExtensions=true": false} {
		var log logged
		e := withKeeper(t, 1, func(c *Config) { c.KeeperExtensions, c.Log = on, slog.New(slog.NewTextHandler(&log, nil)) })
		c := newClient(t, e.pipe(0))
		c.write(wideHello(on))
		if reply, err := io.ReadAll(c.nc); len(reply) != 0 || err != nil || e.sessions(0) != 0 {
			t.Errorf("%s: reply %x, %v; %d sessions", hint, reply, err, e.sessions(0))
		}
		poll.Until(t, "the hint is logged", func() bool { return strings.Contains(log.String(), hint) })
	}
}

// ClickHouse notices that version 10 is not echoed, and connects again without compression.
func TestCompressionIsNotGranted(t *testing.T) {
	c := newClient(t, withKeeper(t, 1, nil).dial(0))
	if r := c.handshake(&wire.ConnectRequest{ProtocolVersion: 10, TimeOut: 10_000}); r.ProtocolVersion != 0 {
		t.Errorf("protocol version %d", r.ProtocolVersion)
	}
}
