package client

import (
	"fmt"
	"slices"

	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// A server answers an operation that it doesn't know and hangs up. ZooKeeper 3.4 knows none of those that came with 3.5
// and later, and does not say its version. So before the first of them on a connection the client asks for a node that
// every server since 3.5 has; if it isn't there, they fail here and the connection stays.

// age is what is known of the server at the other end of a connection.
type age uint8

const (
	ageUnknown age = iota
	ageAsked
	ageNew // 3.5 or later
	ageOld
)

// newNode is in every tree since 3.5 (DataTree.addConfigNode).
const newNode = "/zookeeper/config"

var errOldServer = fmt.Errorf("the server is older than ZooKeeper 3.5 and doesn't know this operation: %w", zk.ErrUnimplemented)

// isNew says whether only servers since 3.5 know the operation.
func isNew(op zk.OpCode) bool {
	switch op {
	case zk.OpCreate, zk.OpDelete, zk.OpExists, zk.OpGetData, zk.OpSetData, zk.OpGetACL, zk.OpSetACL, zk.OpGetChildren, zk.OpSync, zk.OpPing,
		zk.OpGetChildren2, zk.OpCheck, zk.OpMulti, zk.OpAuth, zk.OpSetWatches, zk.OpSASL, zk.OpCloseSession:
		return false
	}
	return true
}

// askAgeLocked is the request that tells the server's age.
func (c *Client) askAgeLocked() *call {
	c.age = ageAsked
	k := newCall(zk.OpExists, "", &wire.ReadRequest{Path: newNode}, len(newNode))
	k.internal, k.abandoned, k.asksAge = true, true, true
	return k
}

// learnAgeLocked takes the answer to it: ErrNoNode from an old server.
func (c *Client) learnAgeLocked(code zk.Code) {
	c.age = ageNew
	if code == zk.ErrNoNode {
		c.age = ageOld
	}
}

// errUnread is a transaction with something that came later than the server.
var errUnread = fmt.Errorf("the server cannot decode the transaction; containers require ZooKeeper 3.5, TTL nodes 3.5.3: %w", zk.ErrMarshalling)

// forOldServer is a transaction with plain creates in place of those that also tell the new node's Stat; nil if it has
// none. Servers before 3.5 can't read those, and carry out nothing of such a transaction. known says that the server is
// one of them.
func (c *Client) forOldServer(ops []wire.Op) (old []wire.Op, known bool) {
	if !slices.ContainsFunc(ops, func(o wire.Op) bool { return o.Type == zk.OpCreate2 }) {
		return nil, false
	}
	old = slices.Clone(ops)
	for i := range old {
		if old[i].Type == zk.OpCreate2 {
			old[i].Type = zk.OpCreate
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return old, c.age == ageOld
}
