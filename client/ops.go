package client

import (
	"context"

	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// AnyVersion in place of a version matches any.
const AnyVersion int32 = -1

// op is a request with the way to read its answer.
type op[T any] struct {
	call   *call
	decode func(d *wire.Decoder) T
}

// run carries out one operation.
func run[T any](ctx context.Context, c *Client, o op[T]) (T, error) {
	if limit := c.opts.RequestTimeout; limit > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, limit)
		defer cancel()
	}
	err := c.submit(ctx, o.call)
	if err == nil {
		err = c.await(ctx, o.call)
	}
	return o.read(err)
}

// read decodes the answer, unless the call has failed with err.
func (o op[T]) read(err error) (zero T, _ error) {
	if err != nil {
		return zero, err
	}
	d := wire.NewDecoder(o.call.body)
	v := o.decode(&d)
	if err := d.Err(); err != nil {
		return zero, o.call.fail(err, false)
	}
	return v, nil
}

// request builds the call of an operation on a path. It is invalid if no node can have that path.
func (c *Client) request(code zk.OpCode, path string, body wire.Record, sizeHint int) *call {
	k := newCall(code, path, body, sizeHint)
	k.fullPath, k.invalid = c.full(path), badPath(code, path)
	return k
}

// badPath is the *Error for a path that no node can have, or nil. ZooKeeper's own client refuses these, too.
func badPath(code zk.OpCode, path string) error {
	if err := zk.ValidatePath(path); err != nil {
		return &Error{Op: opName(code), Path: path, Cause: err}
	}
	return nil
}

func nothing(*wire.Decoder) struct{} { return struct{}{} }

// Get is a node's data and Stat. Data that was never set is nil, not empty.
func (c *Client) Get(ctx context.Context, path string) ([]byte, zk.Stat, error) {
	r, err := run(ctx, c, c.getOp(path, nil))
	return r.Data, r.Stat, err
}

// GetW is Get, and watches the node's data and existence. There is a Watch only without an error.
func (c *Client) GetW(ctx context.Context, path string) ([]byte, zk.Stat, *Watch, error) {
	w := c.newWatch(path, kindData)
	r, err := run(ctx, c, c.getOp(path, w))
	if err != nil {
		return nil, zk.Stat{}, nil, err
	}
	return r.Data, r.Stat, w, nil
}

func (c *Client) getOp(path string, w *Watch) op[Node] {
	k := c.request(zk.OpGetData, path, &wire.ReadRequest{Path: c.full(path), Watch: w != nil}, len(c.chroot))
	k.again, k.watch = true, w
	return op[Node]{k, dataAndStat}
}

func dataAndStat(d *wire.Decoder) Node {
	n := Node{Data: d.Buffer()}
	d.Stat(&n.Stat)
	return n
}

// Exists is a node's Stat, and whether there is one; a node that is missing is no error.
func (c *Client) Exists(ctx context.Context, path string) (zk.Stat, bool, error) {
	stat, ok, _, err := c.exists(ctx, path, nil)
	return stat, ok, err
}

// ExistsW is Exists, and watches the node: its data and deletion if it is there, its creation if it is not. There is a
// Watch only without an error.
func (c *Client) ExistsW(ctx context.Context, path string) (zk.Stat, bool, *Watch, error) {
	return c.exists(ctx, path, c.newWatch(path, kindExist))
}

func (c *Client) exists(ctx context.Context, path string, w *Watch) (zk.Stat, bool, *Watch, error) {
	stat, err := run(ctx, c, c.existsOp(path, w))
	if err != nil && !isCode(err, zk.ErrNoNode) {
		return zk.Stat{}, false, nil, err
	}
	return stat, err == nil, w, nil
}

func (c *Client) existsOp(path string, w *Watch) op[zk.Stat] {
	k := c.request(zk.OpExists, path, &wire.ReadRequest{Path: c.full(path), Watch: w != nil}, len(c.chroot))
	k.again, k.watch = true, w
	return op[zk.Stat]{k, statOnly}
}

func statOnly(d *wire.Decoder) (stat zk.Stat) {
	d.Stat(&stat)
	return stat
}

// isCode says whether err is a server's answer with this code. It is cheaper than errors.Is, on a path where a miss is
// common.
func isCode(err error, code zk.Code) bool {
	e, ok := err.(*Error)
	return ok && e.Cause == error(code)
}

// Children is the names of a node's children, in no order, and the node's Stat.
//
// Beyond 1 MiB of names, Gopherwood sends them in pages. The result is then that of the moment of the first page, which
// also leaves the watch of ChildrenW, less some of the children that were deleted since. AllChildren needs less memory.
func (c *Client) Children(ctx context.Context, path string) ([]string, zk.Stat, error) {
	return c.newListing(path, 0).all(ctx)
}

// ChildrenW is Children, and watches the list of children and the node's deletion. There is a Watch only without an
// error.
func (c *Client) ChildrenW(ctx context.Context, path string) ([]string, zk.Stat, *Watch, error) {
	l, w := c.newListing(path, 0), c.newWatch(path, kindChild)
	l.watch = w
	names, stat, err := l.all(ctx)
	if err != nil {
		if l.watch == nil { // the first page has left it
			w.Stop()
		}
		return nil, zk.Stat{}, nil, err
	}
	return names, stat, w, nil
}

// ChildrenNumber is how many nodes are below a node, at any depth.
func (c *Client) ChildrenNumber(ctx context.Context, path string) (int, error) {
	k := c.request(zk.OpGetAllChildrenNumber, path, &wire.PathRequest{Path: c.full(path)}, len(c.chroot))
	k.again = true
	return run(ctx, c, op[int]{k, func(d *wire.Decoder) int { return int(d.Int32()) }})
}

// Ephemerals is the paths of this session's ephemeral nodes that start with prefix, in no order. "/" means all.
func (c *Client) Ephemerals(ctx context.Context, prefix string) ([]string, error) {
	k := c.request(zk.OpGetEphemerals, prefix, &wire.PathRequest{Path: c.full(prefix)}, len(c.chroot))
	k.again = true
	paths, err := run(ctx, c, op[[]string]{k, func(d *wire.Decoder) []string { return d.Strings(nil) }})
	for i, p := range paths {
		paths[i] = c.local(p)
	}
	return paths, err
}

// Sync waits until the server has caught up with everything committed before the call; a read after it sees all of
// that. The path matters to nobody but ZooKeeper's metrics.
func (c *Client) Sync(ctx context.Context, path string) error {
	_, err := run(ctx, c, c.syncOp(path))
	return err
}

func (c *Client) syncOp(path string) op[struct{}] {
	k := c.request(zk.OpSync, path, &wire.PathRequest{Path: c.full(path)}, len(c.chroot))
	k.again = true
	return op[struct{}]{k, nothing}
}

// WhoAmI is the identities that the server sees in this connection; passwords are not among them.
func (c *Client) WhoAmI(ctx context.Context) ([]zk.ID, error) {
	k := newCall(zk.OpWhoAmI, "", nil, 0)
	k.again = true
	return run(ctx, c, op[[]zk.ID]{k, (*wire.Decoder).IDs})
}
