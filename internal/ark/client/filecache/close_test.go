package filecache

import (
	"fmt"
	"strings"
	"testing"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/metadata/namespace"
)

func TestCloseNamesIncompleteFiles(t *testing.T) {
	inMemory(t, chunk, func(c *cluster) {
		cache, paths := c.corruptingCache(), make(map[namespace.Inode]string)
		var ids []namespace.Inode
		for i := range 1 + maxNamedFiles + 2 {
			ids = append(ids, c.create(cache, fmt.Sprint(i)))
			paths[ids[i]] = fmt.Sprint("/", i)
		}
		delete(paths, ids[2])
		cache.cfg.Path = func(id namespace.Inode) string { return paths[id] }
		c.must(c.open(cache, ids[0], writes).Write(c.ctx, []byte("kept"), 0))
		for _, id := range ids[1:] {
			c.must(c.open(cache, id, writes).Write(c.ctx, []byte(doomed), chunk))
		}
		err := cache.Close(c.ctx)
		c.fails(err, client.ErrUnknown)
		first := fmt.Sprintf(`incomplete files: "/1", inode %d, "/3", `, ids[2])
		last := fmt.Sprintf(`"/%d", and 2 more in the log`, maxNamedFiles)
		if !strings.Contains(err.Error(), first) || !strings.HasSuffix(err.Error(), last) {
			c.Errorf("got %q, want %q ... %q", err, first, last)
		}
		c.has(c.cache(roomy), ids[0], []byte("kept"))
	})
}
