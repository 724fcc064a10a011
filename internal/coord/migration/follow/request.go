package follow

import (
	"fmt"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// request encodes a command as a ZooKeeper client request.
func request(c *tree.Command) (op zk.OpCode, body []byte, err error) {
	switch c.Kind {
	case tree.KindCreateSession:
		return zk.OpCreateSession, wire.AppendInt32(nil, c.Timeout), nil
	case tree.KindCloseSession:
		return zk.OpCloseSession, nil, nil
	case tree.KindMulti:
		m := wire.MultiRequest{Ops: make([]wire.Op, len(c.Ops))}
		for i := range c.Ops {
			m.Ops[i] = *wireOp(&c.Ops[i])
		}
		return zk.OpMulti, m.Append(nil), nil
	case tree.KindWrite:
		switch o := &c.Ops[0]; o.Code {
		case zk.OpCreate, zk.OpCreate2, zk.OpCreateContainer, zk.OpCreateTTL, zk.OpDelete, zk.OpCheck, zk.OpSetData, zk.OpSetACL:
			return o.Code, wireOp(o).Append(nil), nil
		}
		return 0, nil, fmt.Errorf("the operation %v cannot be forwarded to ZooKeeper", c.Ops[0].Code)
	}
	return 0, nil, fmt.Errorf("a command of kind %d cannot be forwarded to ZooKeeper", c.Kind)
}

// toLegacy rewrites a command for ZooKeeper 3.4, and reports whether that is possible.
func toLegacy(c *tree.Command) bool {
	for i := range c.Ops {
		switch o := &c.Ops[i]; o.Code {
		case zk.OpCreate2:
			o.Code = zk.OpCreate // the response is built here, so it still has the Stat
		case zk.OpCreateContainer, zk.OpCreateTTL:
			return false
		}
	}
	return true
}

func wireOp(o *tree.Op) *wire.Op {
	return &wire.Op{Type: o.Code, Version: o.Version, Flags: o.Mode, TTL: o.TTL, Path: o.Path, Data: o.Data, ACL: o.ACL}
}
