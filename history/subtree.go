package history

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"gopherwood/client"
	"gopherwood/history/change"
	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// Subtree is a copy of a znode and its descendants.
type Subtree struct {
	Path  string                  // of its top, where it was taken
	Nodes map[string]*change.Node // by their paths there

	after int64 // it has everything that was written up to this zxid
}

// ErrChanging says that a subtree has changed while it was read, so that its copy is not of one moment.
var ErrChanging = errors.New("the subtree changed while it was being read")

// ReadSubtree copies a subtree from Gopherwood or from ZooKeeper, which shows containers and TTL znodes as persistent.
// With ErrChanging it also returns the copy, which Client.Settle can repair.
func ReadSubtree(ctx context.Context, conn *client.Client, path string) (*Subtree, error) {
	s, err := readLive(ctx, conn, path, budget{limit: maxHeldBytes})
	if err != nil {
		return nil, err
	}
	if s.Nodes[path] == nil {
		return nil, &client.Error{Op: "export", Path: path, Cause: zk.ErrNoNode}
	}
	s.LeaveOutTransient()
	if err := s.checkReadable(); err != nil {
		return nil, err
	}
	unseen := len(s.Nodes)
	err = conn.Walk(ctx, path, client.WalkOptions{}, func(e client.Entry) error {
		n := s.Nodes[e.Path]
		switch {
		case n != nil && n.Stat.Mzxid == e.Stat.Mzxid && n.Stat.Aversion == e.Stat.Aversion:
			unseen--
		case n != nil || e.Stat.EphemeralOwner == 0 && e.Stat.Czxid > s.after:
			return ErrChanging
		}
		return nil
	})
	if err == nil && unseen > 0 {
		err = ErrChanging
	}
	return s, err
}

// Settle takes back the changes that were made while ReadSubtree ran. It needs the history of the same ensemble, and
// chroot is that of the session which read s.
func (c *Client) Settle(ctx context.Context, s *Subtree, chroot string) error {
	settled := map[string]bool{}
	f := change.Filter{Path: rebase(s.Path, zk.Root, chroot), Scope: change.ScopeSubtree}
	withheld, err := c.scan(ctx, f, s.after, Latest, func(_ *change.Transaction, ch *change.Change) error {
		path := rebase(ch.Path, f.Path, s.Path)
		if !settled[path] {
			settled[path], s.Nodes[path] = true, ch.Before
		}
		return nil
	})
	if err == nil && withheld > 0 {
		err = ErrWithheld
	}
	if err != nil {
		return err
	}
	s.LeaveOutTransient()
	return s.checkReadable()
}

// LeaveOutTransient removes what no copy has: ephemeral znodes, and the server's own in /zookeeper.
func (s *Subtree) LeaveOutTransient() {
	own := s.Nodes[reservedPath]
	maps.DeleteFunc(s.Nodes, func(path string, n *change.Node) bool {
		return n == nil || isEphemeral(n) || own != nil && own.Stat.Czxid == 0 && change.Within(path, reservedPath)
	})
}

func (s *Subtree) checkReadable() error {
	for _, path := range s.Paths() {
		switch n := s.Nodes[path]; {
		case n.Excluded:
			return fmt.Errorf("%q: %w; stop its writers, or take it from a backup", path, ErrExcluded)
		case !isCopyable(n):
			return fmt.Errorf("a copy needs READ on %q, and ADMIN if its ACL has passwords: %w", path, zk.ErrNoAuth)
		}
	}
	return nil
}

// Paths returns those of the znodes, each before its children.
func (s *Subtree) Paths() []string { return slices.SortedFunc(maps.Keys(s.Nodes), comparePaths) }

// rebase returns where a path within from is if that is moved to another place, which may be "" for the root.
func rebase(path, from, to string) string {
	rest := strings.TrimSuffix(strings.TrimPrefix(path, strings.TrimSuffix(from, "/")), "/")
	return zk.Root + strings.TrimPrefix(strings.TrimSuffix(to, "/")+rest, "/")
}

// readLive reads a subtree one znode after another. It is empty if the top is missing.
func readLive(ctx context.Context, conn *client.Client, top string, held budget) (*Subtree, error) {
	if err := conn.Sync(ctx, zk.Root); err != nil {
		return nil, err
	}
	s := &Subtree{Path: top, Nodes: map[string]*change.Node{}, after: conn.LastZxid()}
	var paths []string
	err := conn.Walk(ctx, top, client.WalkOptions{}, func(e client.Entry) error {
		paths = append(paths, e.Path)
		return held.add(nodeOverhead + len(e.Path) + int(e.Stat.DataLength))
	})
	if err != nil && !errors.Is(err, zk.ErrNoNode) {
		return nil, err
	}
	nodes := make([]*change.Node, len(paths))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(walkReads)
	for i, path := range paths {
		g.Go(func() (err error) {
			nodes[i], err = readNode(ctx, conn, path)
			return err
		})
	}
	err = g.Wait()
	for i, n := range nodes {
		if n != nil {
			s.Nodes[paths[i]] = n
		}
	}
	return s, err
}

// readNode returns nil if the znode is missing.
func readNode(ctx context.Context, conn *client.Client, path string) (n *change.Node, err error) {
	n = &change.Node{Kind: change.Persistent}
	var stat zk.Stat
	n.Data, n.Stat, err = conn.Get(ctx, path)
	if err == nil {
		n.ACL, stat, err = conn.ACL(ctx, path)
	}
	switch {
	case errors.Is(err, zk.ErrNoNode):
		return nil, nil
	case errors.Is(err, zk.ErrNoAuth):
		return &change.Node{Withheld: true}, nil
	case err != nil:
		return nil, err
	case stat.Czxid != n.Stat.Czxid || stat.Aversion != n.Stat.Aversion:
		return readNode(ctx, conn, path)
	}
	n.Sequence = int32((uint32(n.Stat.Cversion) + uint32(n.Stat.NumChildren)) / 2) // see Node.SetCounters
	n.ACLMasked = slices.ContainsFunc(n.ACL, func(a zk.ACL) bool {
		return a.ID.Scheme == "digest" && strings.HasSuffix(a.ID.ID, ":x")
	})
	if n.Stat.EphemeralOwner != 0 {
		n.Kind = change.Ephemeral
		return n, nil
	}
	kind, stat, err := conn.Get(ctx, zk.Join(path, wire.KindName))
	if err == nil && stat.Czxid == 0 { // otherwise a client has created it
		_, err = fmt.Sscan(string(kind), &n.Kind, &n.TTLMs)
	}
	if errors.Is(err, zk.ErrNoNode) || errors.Is(err, zk.ErrNoAuth) {
		return n, nil
	}
	return n, err
}
