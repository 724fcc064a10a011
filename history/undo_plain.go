package history

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"time"

	"gopherwood/client"
	"gopherwood/history/change"
	"gopherwood/zk"
)

// plainWriter carries out steps with the ordinary writes of a ZooKeeper session.
type plainWriter struct {
	conn    *client.Client
	timeout time.Duration
	ids     []zk.ID // the session's, without password hashes
}

func newPlainWriter(ctx context.Context, c *Client, conn *client.Client) (*plainWriter, error) {
	if err := c.checkConn(ctx, conn); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, c.options.Timeout)
	defer cancel()
	if err := conn.Sync(ctx, zk.Root); err != nil { // guards must see the state that the plan saw
		return nil, err
	}
	ids, err := conn.WhoAmI(ctx)
	return &plainWriter{conn, c.options.Timeout, ids}, err
}

// write sets the outcome of each write that gets an answer. Creates are pipelined.
func (p *plainWriter) write(ctx context.Context, writes []*write) error {
	for len(writes) > 0 {
		n := slices.IndexFunc(writes, func(w *write) bool { return w.Action != change.ActionCreate })
		if n < 0 {
			n = len(writes)
		}
		var err error
		if n == 0 {
			n, err = 1, p.settle(ctx, writes[0], p.guarded(ctx, writes[0]))
		} else {
			err = p.create(ctx, writes[:n])
		}
		if err != nil {
			return err
		}
		writes = writes[n:]
	}
	return nil
}

// settle makes err the outcome of w if it is the server's answer. Otherwise it returns the error to go on with.
func (p *plainWriter) settle(ctx context.Context, w *write, err error) error {
	code, isCode := errors.AsType[zk.Code](err)
	switch {
	case err == nil:
	case ctx.Err() != nil:
		return ctx.Err()
	case p.conn.Err() != nil:
		return err
	case !isCode || code == zk.ErrConnectionLoss || client.OutcomeUnknown(err):
		return &UnavailableError{[]*ServerError{{Addr: "ZooKeeper connection", Err: err}}}
	}
	w.known, w.code = true, code
	return nil
}

func (p *plainWriter) create(ctx context.Context, writes []*write) error {
	limited, cancel := context.WithTimeout(ctx, p.timeout)
	defer cancel()
	pipeline := p.conn.Pipeline()
	pending := make([]*client.Pending[client.Created], len(writes))
	for i, w := range writes {
		n := w.Target
		o := client.CreateOptions{ACL: slices.Concat(n.ACL, p.interimEntries(n))}
		switch n.Kind {
		case change.Container:
			o.Mode = zk.ModeContainer
		case change.TTL:
			o.Mode, o.TTL = zk.ModeTTL, time.Duration(n.TTLMs)*time.Millisecond
		}
		pending[i] = pipeline.Create(limited, w.Path, n.Data, o)
	}
	for i, w := range writes {
		created, err := pending[i].Wait(limited)
		if err := p.settle(ctx, w, err); err != nil {
			return err
		}
		if w.code == zk.OK && p.interimEntries(w.Target) != nil {
			w.interim = &created.Stat
		}
	}
	return nil
}

// guarded makes a write to an existing znode. Ordinary writes check only versions, which a recreated znode may repeat,
// so it compares the zxids first.
func (p *plainWriter) guarded(ctx context.Context, w *write) error {
	ctx, cancel := context.WithTimeout(ctx, p.timeout)
	defer cancel()
	was := w.Current.Stat
	stat, exists, err := p.conn.Exists(ctx, w.Path)
	switch {
	case errors.Is(err, zk.ErrNoAuth): // the write may be allowed all the same
	case err != nil:
		return err
	case !exists:
		return zk.ErrNoNode
	case stat.Czxid != was.Czxid:
		return zk.ErrBadVersion
	}
	switch w.Action {
	case change.ActionSetData:
		_, err = p.conn.Set(ctx, w.Path, w.Target.Data, was.Version)
	case change.ActionSetACL:
		_, err = p.conn.SetACL(ctx, w.Path, w.Target.ACL, was.Aversion)
	default:
		err = p.conn.Delete(ctx, w.Path, was.Version)
	}
	return err
}

// interimEntries are what n's ACL needs so that the session can create n's children; nil: nothing.
func (p *plainWriter) interimEntries(n *change.Node) []zk.ACL {
	if n.Sequence == 0 || len(p.ids) == 0 || slices.ContainsFunc(n.ACL, p.grantsCreate) {
		return nil
	}
	if slices.ContainsFunc(p.ids, func(id zk.ID) bool { return id.Scheme != "ip" }) {
		return []zk.ACL{{Perms: interimPerms, ID: zk.ID{Scheme: "auth"}}} // the server fills in the session's identities
	}
	return []zk.ACL{{Perms: interimPerms, ID: p.ids[0]}}
}

func (p *plainWriter) grantsCreate(entry zk.ACL) bool {
	if entry.Perms&zk.PermCreate == 0 {
		return false
	}
	return entry.ID == zk.WorldAnyone || slices.ContainsFunc(p.ids, func(id zk.ID) bool {
		switch {
		case id.Scheme != entry.ID.Scheme:
			return false
		case id.Scheme == "digest":
			return strings.HasPrefix(entry.ID.ID, id.ID+":")
		case id.Scheme == "ip" && id != entry.ID:
			network, err := netip.ParsePrefix(entry.ID.ID)
			address, _ := netip.ParseAddr(id.ID) // no network contains an invalid one
			return err == nil && network.Contains(address)
		}
		return id == entry.ID
	})
}
