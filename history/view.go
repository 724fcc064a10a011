package history

import (
	"context"
	"errors"
	"fmt"

	"gopherwood/client"
	"gopherwood/history/change"
	"gopherwood/internal/coord/history/historywire"
	"gopherwood/zk"
)

// View reads the tree as it was at one zxid. Each call reads the live znodes and then takes back the changes since, so
// it needs the history from that zxid until now. A znode that did not exist then is zk.ErrNoNode. What cannot be known
// is ErrWithheld or ErrExcluded, never today's value. A View is safe for concurrent use.
type View struct {
	c    *Client
	conn *client.Client
	zxid int64
}

// At returns a view of the tree as of m. conn is a session with the same ensemble.
func (c *Client) At(ctx context.Context, conn *client.Client, m change.Moment) (*View, error) {
	if err := c.checkConn(ctx, conn); err != nil {
		return nil, err
	}
	zxid, err := c.Resolve(ctx, m)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, c.options.Timeout)
	defer cancel()
	if err := conn.Sync(ctx, zk.Root); err != nil { // from now on the session sees no state before zxid
		return nil, err
	}
	return &View{c, conn, zxid}, nil
}

// checkConn fails unless conn is a session of the client's ensemble, without a chroot.
func (c *Client) checkConn(ctx context.Context, conn *client.Client) error {
	limited, cancel := context.WithTimeout(ctx, c.options.Timeout)
	defer cancel()
	root, exists, err := conn.Exists(limited, zk.Root)
	switch {
	case errors.Is(err, zk.ErrNoAuth):
	case err != nil:
		return err
	case !exists || root.Czxid != 0:
		return errors.New("history: the ZooKeeper connection must not have a chroot")
	}
	r := request{path: historywire.PathSession, values: historywire.SessionValues(conn.SessionID()), public: true}
	return c.failover(ctx, func(s server) error {
		var session historywire.Session
		if err := c.sendJSON(ctx, s, r, &session); err != nil {
			return err
		}
		if !session.Known {
			return fmt.Errorf("%w: this admin port does not know the ZooKeeper session %#x", ErrOtherEnsemble, uint64(conn.SessionID()))
		}
		return c.pin(session.Ensemble)
	})
}

// Zxid is the last zxid that the view includes.
func (v *View) Zxid() int64 { return v.zxid }

// Get returns a znode's data and Stat.
func (v *View) Get(ctx context.Context, path string) ([]byte, zk.Stat, error) {
	r := &rewinder{top: path, scope: change.ScopeNode}
	if err := v.rewind(ctx, r); err != nil {
		return nil, zk.Stat{}, err
	}
	n := r.nodes[path]
	if n.excluded {
		return nil, zk.Stat{}, v.failed(path, ErrExcluded)
	}
	return n.data, n.stat, nil
}

// Stat returns a znode's Stat, also if its data is excluded from history.
func (v *View) Stat(ctx context.Context, path string) (zk.Stat, error) {
	r := &rewinder{top: path, scope: change.ScopeNode}
	if err := v.rewind(ctx, r); err != nil {
		return zk.Stat{}, err
	}
	return r.nodes[path].stat, nil
}

// Children returns the sorted names of a znode's children, and its Stat.
func (v *View) Children(ctx context.Context, path string) ([]string, zk.Stat, error) {
	r := &rewinder{top: path, scope: change.ScopeChildren}
	if err := v.rewind(ctx, r); err != nil {
		return nil, zk.Stat{}, err
	}
	names := r.paths[1:]
	for i, child := range names {
		names[i] = zk.Base(child)
	}
	return names, r.nodes[path].stat, nil
}

// Entry is a znode in a view.
type Entry struct {
	Path string
	Data []byte
	Stat zk.Stat
	Err  error // ErrWithheld: only Path is known, and descendants are left out. ErrExcluded: Data is unknown
}

// Subtree returns a znode and all its descendants, each before its children, and siblings by name. A znode counts as
// withheld if the reader was denied READ on it at any time since the view's zxid.
func (v *View) Subtree(ctx context.Context, path string) ([]Entry, error) {
	r := &rewinder{top: path, scope: change.ScopeSubtree}
	if err := v.rewind(ctx, r); err != nil {
		return nil, err
	}
	return r.entries(), nil
}

// Describe returns a znode's children by name, as Subtree would but without their data. It reads one level of the live
// tree. It still scans the changes of the whole subtree, because a child's Stat depends on the children of that child.
func (v *View) Describe(ctx context.Context, path string) ([]Entry, error) {
	r := &rewinder{top: path, scope: change.ScopeSubtree, shallow: true}
	if err := v.rewind(ctx, r); err != nil {
		return nil, err
	}
	return r.entries()[1:], nil
}

func (r *rewinder) entries() []Entry {
	entries := make([]Entry, 0, len(r.paths))
	for _, path := range r.paths {
		switch n := r.nodes[path]; {
		case n.withheld:
			entries = append(entries, Entry{Path: path, Err: ErrWithheld})
		case n.unrecorded:
			entries = append(entries, Entry{Path: path, Err: ErrExcluded})
		case n.excluded:
			entries = append(entries, Entry{Path: path, Stat: n.stat, Err: ErrExcluded})
		default:
			entries = append(entries, Entry{Path: path, Data: n.data, Stat: n.stat})
		}
	}
	return entries
}

// rewind fills r with the znodes in its scope as they were. Its top is among them, with its Stat.
func (v *View) rewind(ctx context.Context, r *rewinder) error {
	path := r.top
	if err := zk.ValidatePath(path); err != nil {
		return err
	}
	r.nodes, r.held = make(map[string]*pastNode), v.c.newBudget()
	walk := v.walk
	if r.shallow {
		walk = v.walkChildren
	}
	if err := walk(ctx, r); err != nil {
		return err
	}
	f := change.Filter{Path: path, Scope: max(r.scope, change.ScopeChildren)}
	withheld, err := v.c.scan(ctx, f, v.zxid, Latest, r.takeBack)
	if err != nil && err != errRewound {
		return err
	}
	switch unexplained, n := r.finish(v.zxid), r.nodes[path]; {
	case unexplained != "" && withheld > 0: // its ACL was changed during this call
		return v.failed(unexplained, ErrWithheld)
	case unexplained != "":
		return v.failed(unexplained, errors.New("it has changed since, but the history has no record of that"))
	case len(r.paths) == 0:
		return v.failed(path, zk.ErrNoNode)
	case n.withheld:
		return v.failed(path, ErrWithheld)
	case n.unrecorded:
		return v.failed(path, ErrExcluded)
	}
	return nil
}

func (v *View) failed(path string, err error) error {
	return fmt.Errorf("%s at zxid %#x: %w", path, v.zxid, err)
}
