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
	ctx, cancel := c.WhileClosing(parent)
	defer cancel()
	return c.Explain(ctx, c.Shutdown(ctx))
}

// WhileClosing returns a context that ends after CloseWait without progress.
func (c *Cache) WhileClosing(parent context.Context) (context.Context, context.CancelFunc) {
	return c.client.WhileWriting(parent, CloseWait)
}

// Shutdown is Close without a timeout of its own. It returns the error of each file that has lost data.
func (c *Cache) Shutdown(ctx context.Context) map[namespace.Inode]error {
	c.closed.Store(true)
	var mu sync.Mutex
	var syncs sync.WaitGroup
	lost := make(map[namespace.Inode]error)
	for _, h := range c.openHandles() {
		if !h.how.Writes {
			continue
		}
		syncs.Go(func() {
			if err := h.Sync(ctx); err != nil {
				mu.Lock()
				defer mu.Unlock()
				lost[h.f.id] = err
			}
		})
	}
	syncs.Wait()
	return lost
}

// Explain returns one error for the files that have lost data within a context of WhileClosing; nil if there are none.
// It logs each file, and names the first ones.
func (c *Cache) Explain(ctx context.Context, lost map[namespace.Inode]error) error {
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
	if c.cfg.Path != nil {
		if path := c.cfg.Path(id); path != "" {
			return strconv.Quote(path)
		}
	}
	return fmt.Sprint("inode ", uint64(id))
}
