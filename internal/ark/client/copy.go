package client

import (
	"context"
	"errors"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/concurrent"
)

// CopyTree makes the snapshot or the clone that a wire.OpBeginCopy describes, and returns its top. It waits for a copy
// that another client is making. It returns namespace.Busy after it has waited writersWait for files to be closed.
func (c *Client) CopyTree(ctx context.Context, begin *wire.Command) (namespace.Inode, error) {
	if err := c.Require(ctx, topology.LevelLeases); err != nil {
		return 0, err
	}
	top, _, err := c.Writer(ctx, begin)
	for errors.Is(err, namespace.Locked) && concurrent.Sleep(ctx, lockPoll) {
		top, _, err = c.Writer(ctx, begin)
	}
	if err != nil {
		return 0, err
	}
	defer top.Release() // which discards a copy that has no name
	for waited := time.Duration(0); ; {
		began := time.Now()
		d, err := c.Do(ctx, &wire.Command{Op: wire.OpContinueCopy, Inode: top.id, Dir: begin.Dir, Name: begin.Name})
		switch {
		case errors.Is(err, namespace.Busy) && waited < writersWait:
			concurrent.Sleep(ctx, busyPause)
			waited += time.Since(began)
		case errors.Is(err, ErrStale):
			return 0, errCopyLost
		case err != nil || !d.More:
			return top.id, err
		}
	}
}

var errCopyLost = errors.New("this client was cut off or suspended, so the incomplete copy was discarded: try again")
