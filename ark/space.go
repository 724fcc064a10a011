package ark

import (
	"context"

	"gopherwood/internal/ark/topology"
)

// Space is the size of the file system. Bytes are those of files: the space of the disks, divided by the replication factor.
type Space struct {
	Total, Free uint64
	Files       uint64 // with directories, links, and files that wait to be collected
}

// StatFS returns the size of the file system.
func (c *Client) StatFS(ctx context.Context) (Space, error) {
	if err := c.core.Require(ctx, topology.LevelPOSIX); err != nil {
		return Space{}, err
	}
	s, err := c.core.Space(ctx)
	return Space{s.Total, s.Free, s.Inodes}, err
}
