package server

import (
	"fmt"
	"testing"

	"gopherwood/internal/coord/wire"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/zk"
)

func createOp(path, data string, mode zk.CreateMode) wire.Op {
	return wire.Op{Type: zk.OpCreate, Path: path, Data: []byte(data), ACL: zk.OpenACL(), Flags: mode}
}

// multiCode sends a multi, and returns its first error.
func (c *rawClient) multiCode(ops ...wire.Op) zk.Code {
	var multi wire.MultiResponse
	multi.Decode(c.must(zk.OpMulti, multiOf(ops...)))
	for _, r := range multi.Results {
		if r.Err != zk.OK {
			return r.Err
		}
	}
	return zk.OK
}

// fullServer is far beyond its limit, and has the znodes /epoch and /large.
func fullServer(t *testing.T) (*ensemble, *rawClient) {
	e, _ := withMemory(t, fakeRoom)
	c := e.client(0)
	c.multiCode(createOp("/epoch", "9", 0), createOp("/large", filler, 0), createOp("/filler", filler, 0))
	e.quiet()
	return e, c
}

func TestMemoryFullJudgesMultis(t *testing.T) {
	const refused = zk.ErrQuotaExceeded
	remove := wire.Op{Type: zk.OpDelete, Path: "/large", Version: -1}
	set := func(path, data string) wire.Op {
		return wire.Op{Type: zk.OpSetData, Path: path, Data: []byte(data), Version: -1}
	}
	lock := createOp("/lock", "owner", zk.ModeEphemeral)
	for name, c := range map[string]struct {
		ops  []wire.Op
		want zk.Code
	}{
		"a move":              {[]wire.Op{createOp("/moved", filler, 0), remove}, zk.OK},
		"a move and a lock":   {[]wire.Op{createOp("/moved", filler, 0), remove, lock}, zk.OK},
		"shrink and create":   {[]wire.Op{set("/large", ""), createOp("/a", filler[:fakeRoom], 0)}, zk.OK},
		"recreate and create": {[]wire.Op{remove, createOp("/large", filler, 0), createOp("/a", "x", 0)}, refused},
		"freed twice":         {[]wire.Op{set("/large", ""), remove, createOp("/a", filler+filler[:999], 0)}, refused},
		"a lock that grows":   {[]wire.Op{lock, set("/lock", filler)}, refused},
		"Kafka":               {[]wire.Op{lock, set("/epoch", "10")}, zk.OK},
		"Hadoop":              {[]wire.Op{lock, createOp("/active", "host", 0)}, zk.OK},
		"Curator":             {[]wire.Op{createOp("/a", "", zk.ModeContainer), createOp("/a/", "ip", zk.ModeEphemeralSequential)}, zk.OK},
		"kazoo":               {[]wire.Op{createOp("/a", "", 0), createOp("/a/", "", zk.ModeEphemeralSequential)}, zk.OK},
	} {
		t.Run(name, func(t *testing.T) {
			if _, client := fullServer(t); client.multiCode(c.ops...) != c.want {
				t.Errorf("want %v", c.want)
			}
		})
	}
}

func TestMemoryReserveOfASession(t *testing.T) {
	e, c := fullServer(t)
	for range 300 { // more than fit at once
		path := c.must(zk.OpCreate, createReq("/lock-", "", zk.ModeEphemeralSequential)).String()
		c.wantCode(zk.ErrNoNode, zk.OpCreate, createReq("/missing/lock", "", zk.ModeEphemeral))
		c.must(zk.OpDelete, deleteReq(path))
	}
	for _, mode := range []zk.CreateMode{zk.ModePersistent, zk.ModeEphemeralSequential} {
		n := 0
		for n < 300 && c.multiCode(createOp(fmt.Sprint("/", n), "", mode)) == zk.OK {
			n++
		}
		if n < 100 || n == 300 {
			t.Errorf("%d znodes of mode %v fit", n, mode)
		}
		e.client(0).create("/other", "", mode)
	}
}

func TestMemoryFullRefusesGrowthBehindACreate(t *testing.T) {
	e, c := fullServer(t)
	e.hold()
	c.send(zk.OpCreate, createReq("/a", "", zk.ModePersistent))
	c.send(zk.OpSetData, setReq("/a", filler))
	poll.Until(t, "the setData is refused", func() bool { return e.memoryOf(0).Refused == 1 })
	e.release()
}
