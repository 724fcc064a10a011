package leader

import (
	"context"
	"time"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/concurrent"
)

// evictor keeps the caches within their limits. It scans a cache for its oldest files, and evicts from that list until
// it is empty. The state machine spares a file that has been used since, so the order is exact without an index.
type evictor struct {
	*term
	lists map[namespace.Inode]evictionList // by cache
}

type evictionList struct {
	files    []namespace.CachedFile
	scanned  time.Time
	scanTime time.Duration
}

func (e evictor) run(ctx context.Context) {
	for more := false; more || concurrent.Sleep(ctx, evictEvery); {
		lists := make(map[namespace.Inode]evictionList)
		more = false
		for _, cache := range e.state.Caches() {
			list := e.refill(cache, e.lists[cache.Dir])
			if n := e.due(cache, list.files); n > 0 && e.evict(ctx, cache.Dir, list.files[:n]) {
				list.files, more = list.files[n:], true
			}
			lists[cache.Dir] = list
		}
		e.lists = lists
	}
}

// refill scans a cache if its list is empty, or so old that it may lack a directory that was moved in.
func (e evictor) refill(cache namespace.QuotaUse, list evictionList) evictionList {
	pause := evictRest * list.scanTime
	if len(list.files) > 0 {
		pause = max(rescanEvery, rescanRest*list.scanTime)
	}
	if cache.Cache.AgeMs == 0 && cache.Used.Bytes <= cache.Cache.Bytes || time.Since(list.scanned) < pause {
		return list
	}
	v, began := e.state.Read(), time.Now()
	defer v.Release()
	files := namespace.CachesOf(v.Names()).Oldest(e.state.Clock().Now().UnixMilli(), cache.Dir, maxEvictionList)
	return evictionList{files, time.Now(), time.Since(began)}
}

// due returns how many files go next.
func (e evictor) due(cache namespace.QuotaUse, files []namespace.CachedFile) (n int) {
	limits, used, now := cache.Cache, cache.Used.Bytes, e.state.Clock().Now().UnixMilli()
	for ; n < min(len(files), evictBatch); n++ {
		if (limits.Bytes == 0 || used <= limits.Bytes) && (limits.AgeMs == 0 || now-files[n].Used < limits.AgeMs) {
			break
		}
		used -= files[n].Length
	}
	return n
}

// evict reports whether the files have been dealt with.
func (e evictor) evict(ctx context.Context, cache namespace.Inode, files []namespace.CachedFile) bool {
	c := &wire.Command{Op: wire.OpEvictFiles, Inode: cache, Until: files[len(files)-1].Used}
	for _, f := range files {
		c.Entries = append(c.Entries, f.Entry)
	}
	for !e.rolledBack.Load() {
		d, err := e.Do(ctx, c)
		if err != nil || len(d.Recalled) == 0 {
			return err == nil
		}
		if e.cfg.AwaitRelease(ctx, d.Recalled) != nil {
			break
		}
	}
	return false
}
