package server

import (
	"log/slog"
	"sync/atomic"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// ClickHouse reads these paths to find out what a server supports. They are never stored, listed or counted, so that no
// copy of the tree can make a ZooKeeper promise the extensions.
const (
	keeperFlagsPath   = "/keeper/feature_flags"
	keeperVersionPath = "/keeper/api_version"
)

// keeperFlags advertises the flags 0 to 4.
var keeperFlags = []byte{0xf8, 0}

// dialect is the variant of the protocol that a connection speaks.
type dialect uint8

const (
	dialectZooKeeper dialect = iota
	dialectUndecided         // a new session before its first request, if the extensions are enabled
	dialectKeeper            // its first request read the feature flags and got them
	dialectFallback          // it asked, and was told that there are none
)

// keeper decides when ClickHouse Keeper's extensions are available (Config.KeeperExtensions).
type keeper struct {
	enabled bool     // constant
	noisy   *limiter // constant

	active    atomic.Bool // the ensemble applies Keeper's writes
	wasActive bool        // owned by the chores
}

// update is called under the tree's write lock after it has changed.
func (k *keeper) update(t *tree.Tree) { publish(&k.active, k.enabled && tree.AcceptsKeeperWrites(t)) }

// logActivation logs when the extensions have become available.
func (k *keeper) logActivation(log *slog.Logger) {
	active := k.active.Load()
	if active && !k.wasActive {
		log.Info("Keeper's extensions are offered to new sessions")
	}
	k.wasActive = active
}

// greet chooses a connection's dialect by its first request after authentication.
func (k *keeper) greet(r *run, op zk.OpCode, body []byte) {
	d := wire.NewDecoder(body)
	path, watch := d.String(), d.Bool()
	chosen := dialectZooKeeper
	if op == zk.OpGetData && !watch && (path == keeperFlagsPath || path == keeperVersionPath) {
		chosen = dialectFallback
		if path == keeperFlagsPath && k.active.Load() {
			chosen = dialectKeeper
		} else if path == keeperFlagsPath {
			k.noisy.warn("a client asked for Keeper's extensions and continues without them, because a ZooKeeper leads or stands by", "client", r.c)
		}
	}
	r.c.dialect = chosen
}

// classOf is what to do with a request that ZooKeeper does not know.
func (k *keeper) classOf(op zk.OpCode) class {
	class := opTable[slotOf(op)].class
	if class == classRead && k.enabled || class == classWrite && k.active.Load() {
		return class
	}
	return classUnknown
}

// virtualNode answers a getData of the paths above; ok is false if the tree has to. The caller holds the tree's lock.
func (k *keeper) virtualNode(t *tree.Tree, b []byte, d dialect, path string) (_ []byte, code zk.Code, ok bool) {
	if path != keeperFlagsPath && path != keeperVersionPath {
		return b, zk.OK, false
	}
	_, _, _, stored := t.WatchState(path)
	if stored {
		k.noisy.warn("a client read a stored znode that announces ClickHouse Keeper's extensions; if it was copied from Keeper, delete it: ClickHouse fails with it on ZooKeeper, and here without keeperExtensions", "path", path)
	}
	switch {
	case d == dialectFallback: // a stored node would be a false promise
		return b, zk.ErrNoNode, true
	case path != keeperFlagsPath, d != dialectKeeper && (stored || !k.active.Load()):
		return b, zk.OK, false
	}
	return wire.AppendStat(wire.AppendBuffer(b, keeperFlags), &zk.Stat{DataLength: int32(len(keeperFlags))}), zk.OK, true
}

// Keeper's reads. The caller holds the tree's lock and the connection's mu.

// keeperRead executes a filtered list, or a checkNotExists outside a multi.
func (c *conn) keeperRead(b []byte, op zk.OpCode, d *wire.Decoder, auth []zk.ID) ([]byte, zk.Code) {
	req := wire.Op{Type: op}
	if req.Decode(d); d.Err() != nil {
		return b, c.malformedLocked(op, d.Err())
	}
	if op == zk.OpCheckNotExists {
		return b, tree.CheckNotExists(c.srv.Tree, req.Path, req.Version, auth)
	}
	return c.look(b, op, req.Path, req.Filter, req.Watch, auth)
}

// readMember appends the result of one member of a multiRead.
func (c *conn) readMember(b []byte, o *wire.Op, auth []zk.ID) ([]byte, zk.Code) {
	mark, h := len(b), wire.MultiHeader{Type: o.Type}
	b, h.Err = c.look(h.Append(b), o.Type, o.Path, o.Filter, false, auth)
	switch {
	case h.Err == zk.OK:
		return b, zk.OK
	case c.dialect == dialectKeeper, o.Type != zk.OpGetData && o.Type != zk.OpGetChildren:
		return h.Append(b[:mark]), h.Err // Keeper keeps the member's type, and sends no body
	}
	failure := wire.MultiResult{Type: zk.OpError, Err: h.Err}
	return failure.Append(b[:mark]), h.Err
}
