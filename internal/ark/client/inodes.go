package client

import (
	"context"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// Stat returns the attributes of an inode.
func (c *Client) Stat(ctx context.Context, id namespace.Inode) (namespace.Attr, error) {
	return c.Lookup(ctx, id, "")
}

// Lookup returns the attributes of a directory entry.
func (c *Client) Lookup(ctx context.Context, dir namespace.Inode, name string) (namespace.Attr, error) {
	a, err := c.Ask(ctx, &wire.Query{Inode: dir, Name: name})
	if err != nil {
		return namespace.Attr{}, err
	}
	return a.Attr, nil
}

// Change executes a command, and returns the changed inodes, the command's subject first.
func (c *Client) Change(ctx context.Context, cmd *wire.Command) ([]namespace.Attr, error) {
	d, err := c.Do(ctx, cmd)
	if err != nil {
		return nil, err
	}
	return d.Files, nil
}

// Space returns the capacity of the file system, within the quotas of dir unless that is 0. As a side effect, later requests go directly to the leader.
func (c *Client) Space(ctx context.Context, dir namespace.Inode) (s wire.Space, err error) {
	if err = c.Lead(ctx, wire.KindStatFS, &wire.SpaceRequest{FileSystem: c.Cluster().ID, Dir: dir}, &s); err == nil {
		c.router.FollowLeader()
	}
	return s, err
}
