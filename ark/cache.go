package ark

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"syscall"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// Cache is a directory whose files do without the trash, and are evicted. A file is used when it is opened, changed or
// touched. Open files and directories stay.
type Cache struct {
	Path string `json:"path"`
	// MaxBytes is the size beyond which the least recently used files go; 0: any. Writes are never refused for it.
	MaxBytes int64 `json:"max_bytes"`
	// MaxAge is how long a file stays after its last use; 0: for ever.
	MaxAge time.Duration `json:"max_age_ns"`

	Bytes int64 `json:"bytes"` // as in Quota
	Files int64 `json:"files"`
}

// Caches are the directories that are marked as caches.
type Caches struct{ c *Client }

// Caches returns the file system's caches.
func (c *Client) Caches() Caches { return Caches{c} }

// Set gives the directory at cache.Path its MaxBytes and MaxAge. Without either it is no longer a cache. A directory
// that has entries becomes one only with force, and otherwise gives a [*RefusedError]. The caller must own it.
func (c Caches) Set(ctx context.Context, cache Cache, force bool) error {
	if cache.MaxBytes < 0 || cache.MaxAge != 0 && cache.MaxAge < time.Millisecond {
		return pathError("set cache", cache.Path, fs.ErrInvalid)
	}
	dir, err := c.c.resolveDir(ctx, cache.Path)
	if err == nil {
		err = cmp.Or(c.c.core.Require(ctx, topology.LevelLeases), c.c.user().PermitUpdate(dir, &namespace.Update{}))
	}
	if err == nil && force {
		err = c.c.user().CheckEmptying(ctx, dir)
	}
	if err == nil {
		limits := &namespace.CacheLimits{Bytes: cache.MaxBytes, AgeMs: cache.MaxAge.Milliseconds()}
		_, err = c.c.core.Do(ctx, &wire.Command{Op: wire.OpSetCache, Inode: dir.ID, Cache: limits, All: force})
	}
	if errors.Is(err, syscall.ENOTEMPTY) {
		err = &RefusedError{"it has files, which a cache deletes for good; --force consents to that"}
	}
	return pathError("set cache", cache.Path, explainTooMany(err))
}

// All returns all caches, sorted by path. A path ends with "..." at a directory that the caller may not list.
func (c Caches) All(ctx context.Context) ([]Cache, error) {
	all, err := c.c.Quotas().list(ctx, isCache)
	return convert(all, cacheOf), err
}

// Of returns the caches that a directory is, or is in, the nearest first.
func (c Caches) Of(ctx context.Context, dir string) ([]Cache, error) {
	all, err := c.c.Quotas().listAbove(ctx, dir, isCache)
	return convert(all, cacheOf), err
}

func isCache(q *namespace.Quota) bool { return q.Cache != namespace.CacheLimits{} }

func cacheOf(q wire.QuotaInfo) Cache {
	age := time.Duration(q.Use.Cache.AgeMs) * time.Millisecond
	return Cache{q.Path, q.Use.Cache.Bytes, age, q.Use.Used.Bytes, q.Use.Used.Files}
}
