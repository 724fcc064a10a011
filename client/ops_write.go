package client

import (
	"cmp"
	"context"
	"time"

	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// CreateOptions says what kind of node Create makes. The zero value is a persistent node that is open to everybody.
type CreateOptions struct {
	Mode zk.CreateMode
	ACL  []zk.ACL      // nil: zk.OpenACL()
	TTL  time.Duration // with zk.ModeTTL and zk.ModeTTLSequential, and only then; counted in milliseconds
}

// check validates a create on the client's side.
func (o *CreateOptions) check(path string) error {
	validate := zk.ValidatePath
	if o.Mode.IsSequential() {
		validate = zk.ValidateSequentialPath
	}
	err := validate(path)
	if err == nil && o.TTL != 0 && !o.Mode.IsTTL() {
		err = zk.ErrBadArguments
	}
	if err != nil {
		return &Error{Op: opName(zk.OpCreate), Path: path, Cause: err}
	}
	return nil
}

// Create makes a node and returns its path, which for sequential ones is longer than the one given.
func (c *Client) Create(ctx context.Context, path string, data []byte, o CreateOptions) (string, error) {
	r, err := run(ctx, c, c.createOp(zk.OpCreate, path, data, &o))
	return r.Path, err
}

// Create2 is Create that also returns the new node's Stat.
func (c *Client) Create2(ctx context.Context, path string, data []byte, o CreateOptions) (string, zk.Stat, error) {
	r, err := run(ctx, c, c.createOp(zk.OpCreate2, path, data, &o))
	return r.Path, r.Stat, err
}

// op is the operation that creates such a node; code is the one for ordinary nodes.
func (o *CreateOptions) op(code zk.OpCode, path string, data []byte) wire.Op {
	switch {
	case o.Mode == zk.ModeContainer:
		code = zk.OpCreateContainer
	case o.Mode.IsTTL():
		code = zk.OpCreateTTL
	}
	acl := o.ACL
	if acl == nil {
		acl = zk.OpenACL()
	}
	return wire.Op{Type: code, Path: path, Data: data, ACL: acl, Flags: o.Mode, TTL: o.TTL.Milliseconds()}
}

func (c *Client) createOp(code zk.OpCode, path string, data []byte, o *CreateOptions) op[Created] {
	body := o.op(code, c.full(path), data)
	k := newCall(body.Type, path, &body, len(c.chroot)+len(data)+64)
	k.invalid = o.check(path)
	return op[Created]{k, func(d *wire.Decoder) (r Created) {
		r.Path = c.local(d.String())
		if k.op != zk.OpCreate {
			d.Stat(&r.Stat)
		}
		return r
	}}
}

// Set replaces a node's data if its version is the given one, or AnyVersion, and returns the new Stat.
func (c *Client) Set(ctx context.Context, path string, data []byte, version int32) (zk.Stat, error) {
	return run(ctx, c, c.setOp(path, data, version))
}

func (c *Client) setOp(path string, data []byte, version int32) op[zk.Stat] {
	body := &wire.Op{Type: zk.OpSetData, Path: c.full(path), Data: data, Version: version}
	return op[zk.Stat]{c.request(zk.OpSetData, path, body, len(c.chroot)+len(data)), statOnly}
}

// Delete removes a node without children if its version is the given one, or AnyVersion.
func (c *Client) Delete(ctx context.Context, path string, version int32) error {
	_, err := run(ctx, c, c.deleteOp(path, version))
	return err
}

func (c *Client) deleteOp(path string, version int32) op[struct{}] {
	body := &wire.Op{Type: zk.OpDelete, Path: c.full(path), Version: version}
	return op[struct{}]{c.request(zk.OpDelete, path, body, len(c.chroot)), nothing}
}

// ACL is a node's access control list and Stat. Passwords in it are masked for those who may not change it.
func (c *Client) ACL(ctx context.Context, path string) ([]zk.ACL, zk.Stat, error) {
	k := c.request(zk.OpGetACL, path, &wire.PathRequest{Path: c.full(path)}, len(c.chroot))
	k.again = true
	type reply struct {
		acl  []zk.ACL
		stat zk.Stat
	}
	r, err := run(ctx, c, op[reply]{k, func(d *wire.Decoder) (r reply) {
		r.acl = d.ACLs(nil)
		d.Stat(&r.stat)
		return r
	}})
	return r.acl, r.stat, err
}

// SetACL replaces a node's ACL if its Aversion is the given one, or AnyVersion, and returns the new Stat.
func (c *Client) SetACL(ctx context.Context, path string, acl []zk.ACL, version int32) (zk.Stat, error) {
	body := &wire.Op{Type: zk.OpSetACL, Path: c.full(path), ACL: acl, Version: version}
	k := c.request(zk.OpSetACL, path, body, len(c.chroot)+48*len(acl))
	return run(ctx, c, op[zk.Stat]{k, statOnly})
}

// AddAuth proves an identity to the server, on this connection and every later one. It fails with zk.ErrAuthFailed if
// the server refuses it; the server then closes the connection, and the client goes on without that identity.
func (c *Client) AddAuth(ctx context.Context, a Auth) error {
	_, err := run(ctx, c, op[struct{}]{authCall(a), nothing})
	return err
}

func authCall(a Auth) *call {
	k := newCall(zk.OpAuth, "", &wire.AuthPacket{Scheme: a.Scheme, Auth: a.Auth}, len(a.Scheme)+len(a.Auth))
	k.auth, k.again = a, true
	return k
}

func (a Auth) equal(b Auth) bool { return a.Scheme == b.Scheme && string(a.Auth) == string(b.Auth) }

// Members are a change of an ensemble's members, as server.N lines: which join and which leave, or all that there are to be.
type Members struct {
	Joining string // "server.4=host:2888:3888;2181", and more behind commas
	Leaving string // "2,3"
	All     string // in place of both

	// FromVersion makes the change fail with zk.ErrBadVersion unless the configuration has that version. Zero is any.
	FromVersion int64
}

// Reconfig changes the ensemble's members, and returns what /zookeeper/config says then. It needs reconfigEnabled at the servers,
// and the right to write that node. Its outcome is unknown if the connection is lost: look at the node.
func (c *Client) Reconfig(ctx context.Context, m Members) (config string, s zk.Stat, err error) {
	given := func(text string) []byte {
		if text == "" {
			return nil
		}
		return []byte(text)
	}
	body := &wire.ReconfigRequest{JoiningServers: given(m.Joining), LeavingServers: given(m.Leaving), NewMembers: given(m.All), CurConfigID: cmp.Or(m.FromVersion, -1)}
	k := newCall(zk.OpReconfig, "/zookeeper/config", body, len(m.Joining)+len(m.Leaving)+len(m.All))
	got, err := run(ctx, c, op[Node]{k, dataAndStat})
	return string(got.Data), got.Stat, err
}
