package recipe

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"gopherwood/client"
	"gopherwood/zk"
)

// place is a node of one's own below dir. It goes when its session ends, or by remove.
type place struct {
	c    *client.Client
	dir  string
	own  string // in the node's name: by this it is found if the answer to its creation was lost
	name string // "" while it is not known whether there is one

	named   bool          // others may make a node of that name
	parents zk.CreateMode // of dir and the nodes above it, if they are missing
}

func (p *place) path() string { return zk.Join(p.dir, p.name) }

// lost says whether an error is that of a connection, while the client goes on.
func lost(c *client.Client, err error) bool {
	return errors.Is(err, zk.ErrConnectionLoss) && c.Err() == nil
}

// create makes the node, once: a second one would wait behind the first for ever.
func (p *place) create(ctx context.Context, base string, data []byte, o client.CreateOptions) error {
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
			return err // whoever gives up looks for it
		case errors.Is(err, zk.ErrNoNode):
			err = makePath(ctx, p.c, p.dir, p.parents, o.ACL)
		case lost(p.c, err):
			for lost(p.c, err) {
				err = p.find(ctx)
			}
			if err == nil && p.name != "" {
				return nil
			}
		}
		if err != nil && !lost(p.c, err) {
			return err
		}
	}
}

// checkData refuses what servers hang up on: that looks like a lost connection, and the call would be repeated for ever.
func checkData(data []byte) error {
	if len(data) > maxDataBytes {
		return fmt.Errorf("recipe: %d bytes of data exceed the limit of %d for a participant's node", len(data), maxDataBytes)
	}
	return nil
}

// find looks for the node.
func (p *place) find(ctx context.Context) error {
	if err := p.c.Sync(ctx, p.dir); err != nil { // its server may be behind the one that has made the node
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

// childrenOf are a node's children; none if there is no such node.
func childrenOf(ctx context.Context, c *client.Client, dir string) ([]string, error) {
	for {
		children, _, err := c.Children(ctx, dir)
		switch {
		case errors.Is(err, zk.ErrNoNode):
			return nil, nil
		case !lost(c, err):
			return children, err
		}
	}
}

// statOf is Exists, repeated if the connection is lost.
func statOf(ctx context.Context, c *client.Client, path string) (zk.Stat, bool, error) {
	for {
		if stat, there, err := c.Exists(ctx, path); !lost(c, err) {
			return stat, there, err
		}
	}
}

// remove takes the node away, however long that takes: it would stand in everybody's way for as long as the session lives.
func (p *place) remove() error {
	if p.own == "" {
		return nil // there never was one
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
				return nil // it is not one's own any more
			}
			version = stat.Version // a successor's node has another one
		}
		if err == nil && p.name != "" {
			err = p.c.Delete(ctx, p.path(), version)
		}
		switch {
		case p.named && errors.Is(err, zk.ErrBadVersion):
		case err == nil || errors.Is(err, zk.ErrNoNode):
			return nil
		case errors.Is(p.c.Err(), client.ErrClosed) || errors.Is(p.c.Err(), zk.ErrSessionExpired):
			return nil // the session has taken it along
		case !lost(p.c, err):
			return err
		}
	}
}

// leave is remove for whoever can't wait for ever. It has a context of its own: the caller's may be why it is called.
func (p *place) leave() error {
	ctx, cancel := context.WithTimeout(context.Background(), cleanPatience)
	defer cancel()
	return p.leaveUntil(ctx)
}

// leaveUntil is remove that goes on by itself when ctx ends.
func (p *place) leaveUntil(ctx context.Context) error {
	done := make(chan error, 1)
	go func() { done <- p.remove() }() // it ends with the client at the latest
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return fmt.Errorf("recipe: %s is not deleted yet because no server has responded in time; retrying until it is deleted or the session ends", p.dir)
	}
}

// makeParents makes a node and all above it, as containers: they go when they have been empty for a while.
func makeParents(ctx context.Context, c *client.Client, path string, acl []zk.ACL) error {
	return makePath(ctx, c, path, zk.ModeContainer, acl)
}

// makePath makes a node and all above it, in the given mode.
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
		case !lost(c, err):
			return err
		}
	}
}
