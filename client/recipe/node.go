package recipe

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"gopherwood/client"
	"gopherwood/internal/platform/concurrent"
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
	for p.name == "" {
		path, err := createNode(ctx, p.c, zk.Join(p.dir, base), data, o, p.parents)
		if !connectionLost(p.c, err) {
			p.name = zk.Base(path) // after an error the caller's cleanup finds the node, if it was created
			return err
		}
		if err := retry(p.c, func() error { return p.find(ctx) }); err != nil {
			return err
		}
	}
	return nil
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
	err := concurrent.Call(ctx, p.remove) // it ends with the client at the latest
	if err != nil && errors.Is(err, context.Cause(ctx)) {
		return fmt.Errorf("recipe: %s is not deleted yet because no server has responded in time; retrying until it is deleted or the session ends", p.dir)
	}
	return err
}

// createNode creates a node and returns its path. It creates the parents, in the given mode, only if they are missing,
// because the client may lack permission for them.
func createNode(
	ctx context.Context, c *client.Client, path string, data []byte, o client.CreateOptions, parents zk.CreateMode,
) (string, error) {
	for {
		created, err := c.Create(ctx, path, data, o)
		if !errors.Is(err, zk.ErrNoNode) {
			return created, err
		}
		if err := makePath(ctx, c, zk.Parent(path), parents, o.ACL); err != nil {
			return "", err
		}
	}
}

// deleteNode deletes a node, if it exists.
func deleteNode(ctx context.Context, c *client.Client, path string) error {
	return ignore(zk.ErrNoNode, retry(c, func() error { return c.Delete(ctx, path, client.AnyVersion) }))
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
		o := client.CreateOptions{Mode: mode, ACL: acl}
		switch _, err := createNode(ctx, c, path, []byte{}, o, mode); { // kazoo's Semaphore fails on null data
		case errors.Is(err, zk.ErrUnimplemented) && mode == zk.ModeContainer:
			mode = zk.ModePersistent // a server before 3.5
		case !connectionLost(c, err):
			return ignore(zk.ErrNodeExists, err)
		}
	}
}
