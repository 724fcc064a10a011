package sim

import (
	"slices"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/state/watch"
	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

const keeperFlagsPath = "/keeper/feature_flags"

// keeperLink sends ClickHouse Keeper's operations over a connection, and checks the replies to its reads. Unlike
// ClickHouse, a client keeps its session when it loses a connection, and goes on using them.
type keeperLink struct{ *zkLink }

func isKeeperWrite(op zk.OpCode) bool {
	return op == zk.OpCheckNotExists || op == zk.OpCreateIfNotExists || op == zk.OpRemoveRecursive
}

// flags takes the reply to the first request of a session.
func (k keeperLink) flags(r *zkReply, d *wire.Decoder) {
	if r.code == zk.ErrNoNode {
		return
	}
	flags := d.Buffer()
	d.Stat(new(zk.Stat))
	if r.code != zk.OK || string(flags) != "\xf8\x00" {
		k.fail("reads the feature flags and gets %v %x", r.code, flags)
	}
	k.keeper, k.session.keeper = true, true
}

// operation sends one request.
func (k keeperLink) operation() {
	c, r := k.client, k.client.sim.zkRand
	switch o, n := k.member(), r.IntN(10); {
	case n < 3 && o.Code == zk.OpCheckNotExists:
		k.request(&zkCall{op: o.Code, path: o.Path, kind: o.Version}, &wire.Op{Type: zk.OpDelete, Path: o.Path, Version: o.Version})
	case n < 3:
		k.single(&o, nil)
	case n < 6:
		c.multi(func() tree.Op {
			if r.Chance(0.3) {
				return c.op(true)
			}
			return k.member()
		})
	case n < 8 || !k.keeper:
		req := &wire.Op{Type: zk.OpFilteredList, Path: o.Path, Watch: r.Chance(0.4), Filter: wire.ListFilter(r.IntN(3))}
		k.request(&zkCall{op: zk.OpFilteredList, path: req.Path, left: req.Watch, kind: int32(req.Filter)}, req)
	default:
		m, types := &wire.MultiRequest{}, [...]zk.OpCode{zk.OpGetData, zk.OpExists, zk.OpGetChildren, zk.OpGetChildren2, zk.OpFilteredList}
		for range 1 + r.IntN(4) {
			m.Ops = append(m.Ops, wire.Op{Type: types[r.IntN(len(types))], Path: c.aPath(), Filter: wire.ListFilter(r.IntN(3))})
		}
		k.request(&zkCall{op: zk.OpMultiRead, reads: m.Ops}, m)
	}
}

// member is a random one of the operations that Keeper adds to a multi.
func (k keeperLink) member() tree.Op {
	c, r := k.client, k.client.sim.zkRand
	switch path, n := c.aPath(), r.IntN(10); {
	case n < 6:
		return tree.Op{Code: zk.OpCreateIfNotExists, Path: path, Data: c.something(), ACL: zk.OpenACL(), Mode: zk.CreateMode(r.Pick([]int{16, 3, 1}))}
	case n < 8 && path != lockPath: // the holder of the lock relies on its node
		return tree.Op{Code: zk.OpRemoveRecursive, Path: path, Version: [...]int32{1, 2, 4, 1000}[r.IntN(4)]}
	default:
		return tree.Op{Code: zk.OpCheckNotExists, Path: path, Version: c.aVersion()}
	}
}

// read checks the reply to a read against what was there.
func (k keeperLink) read(call *zkCall, r *zkReply, d *wire.Decoder) {
	s := k.client.sim
	s.swarmStats.KeeperReads++
	switch call.op {
	case zk.OpCheckNotExists:
		if v := s.swarm.chronicle.at(call.path, r.zxid); r.code != checkNotExists(&v, call.kind) {
			k.fail("checks that %s has not version %d at zxid %x, and gets %v", call.path, call.kind, r.zxid, r.code)
		}
	case zk.OpFilteredList:
		k.result(&wire.Op{Type: call.op, Path: call.path, Filter: wire.ListFilter(call.kind)}, r.zxid, r.code, d)
		if call.left && r.code == zk.OK {
			k.arm(call.path, watch.Child, false)
		}
	default:
		var h wire.MultiHeader
		for i := range call.reads {
			if h.Decode(d); r.code != zk.OK || h.Done || h.Type != call.reads[i].Type {
				k.fail("gets %v and the header %+v for member %d of a multiRead, of type %d", r.code, h, i, call.reads[i].Type)
			}
			k.result(&call.reads[i], r.zxid, h.Err, d)
		}
		if h.Decode(d); !h.Done {
			k.fail("gets more than %d results of a multiRead", len(call.reads))
		}
	}
}

// result checks the code and the record of one read.
func (k keeperLink) result(o *wire.Op, zxid int64, code zk.Code, d *wire.Decoder) {
	h := k.client.sim.swarm.chronicle
	v := h.at(o.Path, zxid)
	if v.exists && code != zk.OK || !v.exists && code != zk.ErrNoNode {
		k.fail("reads %s with operation %d at zxid %x and gets %v; it exists: %v", o.Path, o.Type, zxid, code, v.exists)
	}
	if !v.exists {
		return
	}
	switch o.Type {
	case zk.OpGetData:
		k.sameData(o.Path, zxid, &v, d.Buffer())
	case zk.OpGetChildren, zk.OpGetChildren2:
		k.sameChildren(o.Path, zxid, d.Strings(nil))
	case zk.OpFilteredList:
		want := slices.DeleteFunc(h.childrenAt(o.Path, zxid), func(name string) bool {
			ephemeral := h.at(zk.Join(o.Path, name), zxid).stat.EphemeralOwner != 0
			return o.Filter == wire.ListPersistent && ephemeral || o.Filter == wire.ListEphemeral && !ephemeral
		})
		if got := slices.Sorted(slices.Values(d.Strings(nil))); !slices.Equal(got, want) {
			k.fail("lists %s with filter %d at zxid %x and gets %v instead of %v", o.Path, o.Filter, zxid, got, want)
		}
	}
	if stat := v.stat; o.Type != zk.OpGetChildren {
		if d.Stat(&stat); stat != v.stat {
			k.fail("reads %s with operation %d at zxid %x and gets %+v instead of %+v", o.Path, o.Type, zxid, stat, v.stat)
		}
	}
}
