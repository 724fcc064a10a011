package filecache

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"gopherwood/internal/ark/metadata/namespace"
)

// Close refuses further writes, and syncs all files. Its error names the files that have lost data, also earlier while
// they were open. It gives up after CloseWait without progress.
func (c *Cache) Close(parent context.Context) error {
	ctx, cancel := c.client.WhileWriting(parent, CloseWait)
	defer cancel()
	if c.cfg.Collect != nil {
		c.cfg.Collect(ctx)
	}
	c.closed.Store(true)
	var syncs sync.WaitGroup
	for _, h := range c.openHandles() {
		if h.how.Writes {
			syncs.Go(func() { c.NoteLost(h.f.id, h.Sync(ctx)) })
		}
	}
	syncs.Wait()
	return c.explain(ctx)
}

// NoteLost adds a file to the error of Close, unless err is nil.
func (c *Cache) NoteLost(id namespace.Inode, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err != nil && c.lost[id] == nil {
		c.lost[id] = err
	}
}

// explain returns one error for the files that have lost data; nil if there are none. It logs each file, and names the
// first ones.
func (c *Cache) explain(ctx context.Context) error {
	c.mu.Lock()
	lost := maps.Clone(c.lost)
	c.mu.Unlock()
	if len(lost) == 0 {
		return nil
	}
	ids := slices.Sorted(maps.Keys(lost))
	var names []string
	for _, id := range ids {
		c.LoggerOf(id).Error("the file may be incomplete", "err", lost[id])
		if len(names) < maxNamedFiles {
			names = append(names, c.nameOf(id))
		}
	}
	if more := len(ids) - len(names); more > 0 {
		names = append(names, fmt.Sprintf("and %d more in the log", more))
	}
	cause := lost[ids[0]]
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		cause = fmt.Errorf("the servers have not responded for %v", CloseWait)
	}
	return fmt.Errorf("%w; incomplete files: %s", cause, strings.Join(names, ", "))
}

func (c *Cache) nameOf(id namespace.Inode) string {
	if path := c.cfg.Path(id); path != "" {
		return strconv.Quote(path)
	}
	return fmt.Sprint("inode ", uint64(id))
}
