package recipe

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"gopherwood/client"
	"gopherwood/zk"
)

// ownNode is this client's ephemeral node below dir. It is deleted by remove, or when the session ends.
type ownNode struct {
	c    *client.Client
	dir  string
	own  string // unique part of the name, to find the node if the create response is lost
	name string // "" until the node is known to exist

	named   bool          // other sessions may create a node with the same name
	parents zk.CreateMode // of dir and the nodes above it, if they are missing
}

func (p *ownNode) path() string { return zk.Join(p.dir, p.name) }

// create creates the node exactly once: a duplicate would wait behind the first forever.
func (p *ownNode) create(ctx context.Context, base string, data []byte, o client.CreateOptions) error {
	if err := checkData(data); err != nil {
		return err
	}
	for {
		path, err := p.c.Create(ctx, zk.Join(p.dir, base), data, o)
		switch {
		case err == nil:
			p.name = zk.Base(path)
			return nil
		case ctx.Err() != nil:
			return err // the caller's cleanup finds the node, if it was created
		case errors.Is(err, zk.ErrNoNode):
			err = makePath(ctx, p.c, p.dir, p.parents, o.ACL)
		case connectionLost(p.c, err):
			err = retry(p.c, func() error { return p.find(ctx) })
			if err == nil && p.name != "" {
				return nil
			}
		}
		if err != nil && !connectionLost(p.c, err) {
			return err
		}
	}
}

// checkData rejects data so large that the server would close the connection. That looks like a connection loss, and
// the call would be retried forever.
func checkData(data []byte) error {
	if len(data) > maxDataBytes {
		return fmt.Errorf("recipe: %d bytes of data exceed the limit of %d for a participant's node", len(data), maxDataBytes)
	}
	return nil
}

// find looks for the node.
func (p *ownNode) find(ctx context.Context) error {
	if err := p.c.Sync(ctx, p.dir); err != nil { // this server may lag behind the one that created the node
		return err
	}
	children, err := childrenOf(ctx, p.c, p.dir)
	for _, name := range children {
		if strings.Contains(name, p.own) {
			p.name = name
		}
	}
	return err
}

// remove deletes the node, however long that takes: it would block other contenders for the rest of the session.
func (p *ownNode) remove() error {
	if p.own == "" {
		return nil // no node was created
	}
	for ctx := context.Background(); ; {
		err := error(nil)
		if p.name == "" {
			err = p.find(ctx)
		}
		version := client.AnyVersion
		if p.named {
			var stat zk.Stat
			if err = p.c.Sync(ctx, p.dir); err == nil {
				stat, _, err = p.c.Exists(ctx, p.path())
			}
			if err == nil && stat.EphemeralOwner != p.c.SessionID() {
				return nil // this session no longer owns it
			}
			version = stat.Version // a successor's node has a different version
		}
		if err == nil && p.name != "" {
			err = p.c.Delete(ctx, p.path(), version)
		}
		switch {
		case p.named && errors.Is(err, zk.ErrBadVersion):
		case err == nil || errors.Is(err, zk.ErrNoNode):
			return nil
		case errors.Is(p.c.Err(), client.ErrClosed) || errors.Is(p.c.Err(), zk.ErrSessionExpired):
			return nil // the node is deleted with the session
		case !connectionLost(p.c, err):
			return err
		}
	}
}

// leave is remove with a timeout. It uses its own context, because the caller's may already be canceled.
func (p *ownNode) leave() error {
	ctx, cancel := context.WithTimeout(context.Background(), cleanupTimeout)
	defer cancel()
	return p.leaveUntil(ctx)
}

// leaveUntil waits for remove until ctx is done. The removal then continues in the background.
func (p *ownNode) leaveUntil(ctx context.Context) error {
	done := make(chan error, 1)
	go func() { done <- p.remove() }() // it ends with the client at the latest
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return fmt.Errorf("recipe: %s is not deleted yet because no server has responded in time; retrying until it is deleted or the session ends", p.dir)
	}
}

// createNode creates a node. It creates the parents only if they are missing, because the client may lack permission
// for them.
func createNode(ctx context.Context, c *client.Client, path string, data []byte, acl []zk.ACL) error {
	_, err := c.Create(ctx, path, data, client.CreateOptions{ACL: acl})
	if !errors.Is(err, zk.ErrNoNode) {
		return err
	}
	if err := makeParents(ctx, c, zk.Parent(path), acl); err != nil {
		return err
	}
	_, err = c.Create(ctx, path, data, client.CreateOptions{ACL: acl})
	return err
}

// deleteNode deletes a node, if it exists.
func deleteNode(ctx context.Context, c *client.Client, path string) error {
	return ignore(zk.ErrNoNode, retry(c, func() error { return c.Delete(ctx, path, client.AnyVersion) }))
}

// makeParents creates a node and its ancestors as containers, which the server deletes some time after they become
// empty.
func makeParents(ctx context.Context, c *client.Client, path string, acl []zk.ACL) error {
	return makePath(ctx, c, path, zk.ModeContainer, acl)
}

// makePath creates a node and its ancestors in the given mode.
func makePath(ctx context.Context, c *client.Client, path string, mode zk.CreateMode, acl []zk.ACL) error {
	if path == zk.Root { // that is missing only for a client with a chroot
		_, there, err := c.Exists(ctx, path)
		if err == nil && !there {
			err = fmt.Errorf("recipe: %w: the chroot of the client's connect string", zk.ErrNoNode)
		}
		return err
	}
	for {
		_, err := c.Create(ctx, path, []byte{}, client.CreateOptions{Mode: mode, ACL: acl}) // kazoo's Semaphore fails on null data
		switch {
		case err == nil || errors.Is(err, zk.ErrNodeExists):
			return nil
		case errors.Is(err, zk.ErrUnimplemented) && mode == zk.ModeContainer:
			mode = zk.ModePersistent // a server before 3.5
		case errors.Is(err, zk.ErrNoNode):
			if err := makePath(ctx, c, zk.Parent(path), mode, acl); err != nil {
				return err
			}
		case !connectionLost(c, err):
			return err
		}
	}
}
