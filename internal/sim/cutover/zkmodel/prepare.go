package zkmodel

import (
	"bytes"
	"maps"
	"path"
	"slices"
	"time"

	"gopherwood/internal/coord/migration/zkdata"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// request is a client's write or sync.
type request struct {
	session int64
	cxid    int32
	op      zk.OpCode
	body    []byte
	auth    []zk.ID
}

var superID = zk.ID{Scheme: "super"}

func (l *leader) submit(r *request) { l.execute(r, nil, l.p.clients.synced) }

func (l *leader) revalidate(session int64, _ int32) {
	l.p.clients.revalidated(session, l.claim(session, nil))
}

// claim makes a server the owner of a session, and reports whether that is alive.
func (l *leader) claim(session int64, owner *handler) bool {
	_, alive := l.ahead.sessions[session]
	if alive {
		l.owners[session], l.heard[session] = owner, time.Now()
	}
	return alive
}

func (l *leader) expireSessions() {
	for session := range l.p.clients.takeHeard() {
		l.heard[session] = time.Now()
	}
	for _, session := range slices.Sorted(maps.Keys(l.ahead.sessions)) {
		if time.Since(l.heard[session]) > time.Duration(l.ahead.sessions[session])*time.Millisecond {
			l.execute(&request{session: session, op: zk.OpCloseSession}, nil, nil)
		}
	}
}

// execute turns a request into a transaction, and proposes that (PrepRequestProcessor).
func (l *leader) execute(r *request, from *handler, synced func()) {
	if r.op == zk.OpSync {
		l.whenCommitted(synced)
		return
	}
	x := &tree.Txn{Session: r.session, Cxid: r.cxid, Zxid: l.ahead.zxid + 1, TimeMs: time.Now().UnixMilli(), Type: r.op}
	if x.Err = l.prepare(x, r, from); x.Err != zk.OK {
		x.Type, x.Ops = zk.OpError, nil
	}
	l.ahead.apply(x)
	x.HasDigest, x.Digest = true, l.ahead.digest
	l.propose(txn{x, zkdata.AppendTxn(nil, x)})
}

func (l *leader) prepare(x *tree.Txn, r *request, from *handler) (code zk.Code) {
	d := wire.NewDecoder(r.body)
	_, alive := l.ahead.sessions[r.session]
	owner, owned := l.owners[r.session]
	switch {
	case r.op == zk.OpCreateSession:
		x.Timeout, l.owners[r.session], l.heard[r.session] = d.Int32(), from, time.Now()
		return zk.OK
	case r.op == zk.OpCloseSession:
		x.Closed = l.ahead.ephemerals(r.session)
		return zk.OK
	case !alive:
		return zk.ErrSessionExpired
	case owned && owner != from:
		return zk.ErrSessionMoved
	}
	l.owners[r.session] = from
	x.Ops = []tree.TxnOp{{Type: r.op}}
	super := slices.Contains(r.auth, superID)
	switch r.op {
	case zk.OpCreate, zk.OpCreate2:
		return l.prepareCreate(&x.Ops[0], &d)
	case zk.OpSetData:
		return l.prepareSetData(&x.Ops[0], &d, super)
	case zk.OpReconfig:
		return l.prepareReconfig(&x.Ops[0], &d, super)
	}
	return zk.ErrUnimplemented
}

func (l *leader) prepareCreate(op *tree.TxnOp, d *wire.Decoder) zk.Code {
	r := wire.Op{Type: zk.OpCreate}
	r.Decode(d)
	parent, ok := l.ahead.nodes[path.Dir(r.Path)]
	switch {
	case !ok:
		return zk.ErrNoNode
	case l.ahead.has(r.Path):
		return zk.ErrNodeExists
	}
	l.p.host.ensemble.Proposed(l.p.host.id, r.Path)
	op.Path, op.Data, op.ACL, op.Ephemeral, op.ParentCversion = r.Path, r.Data, r.ACL, r.Flags.IsEphemeral(), parent.Stat.Cversion+1
	return zk.OK
}

func (l *leader) prepareSetData(op *tree.TxnOp, d *wire.Decoder, super bool) zk.Code {
	r := wire.Op{Type: zk.OpSetData}
	r.Decode(d)
	n, ok := l.ahead.nodes[r.Path]
	switch {
	case !ok:
		return zk.ErrNoNode
	case r.Path == configPath && !super:
		return zk.ErrNoAuth
	case r.Version != -1 && r.Version != n.Stat.Version:
		return zk.ErrBadVersion
	}
	op.Path, op.Data, op.Version = r.Path, r.Data, n.Stat.Version+1
	return zk.OK
}

func (l *leader) prepareReconfig(op *tree.TxnOp, d *wire.Decoder, super bool) zk.Code {
	var r wire.ReconfigRequest
	r.Decode(d)
	p, next := l.p, parseConfig(bytes.ReplaceAll(r.NewMembers, []byte(","), []byte("\n")))
	next.version = l.ahead.zxid + 1
	switch {
	case !p.settings.ReconfigEnabled:
		return zk.ErrReconfigDisabled
	case p.lastSeen.version != p.config.version:
		return zk.ErrReconfigInProgress
	case r.CurConfigID != -1 && r.CurConfigID != p.config.version:
		return zk.ErrBadVersion
	case len(next.lines.Voters()) < 2:
		return zk.ErrBadArguments
	case !next.hasQuorum(l.reached(stageSynced)):
		return zk.ErrNewConfigNoQuorum
	case !super:
		return zk.ErrNoAuth
	}
	op.Path, op.Data, op.Version = configPath, next.text(), -1
	return zk.OK
}
