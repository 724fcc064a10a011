package ark

import (
	"context"
)

// Space reports the capacity of the file system. Total and Free are usable bytes: raw disk space divided by the
// replication factor. What is in the trash counts as free.
type Space struct {
	Total, Free uint64
	Files       uint64 // including directories, links, and files that await garbage collection
}

// StatFS returns the capacity and usage of the file system.
func (c *Client) StatFS(ctx context.Context) (Space, error) {
	if err := c.core.AwaitUsable(ctx); err != nil {
		return Space{}, err
	}
	s, err := c.core.Space(ctx, 0)
	return Space{s.Total, s.Free, s.Inodes}, err
}
