package database

import (
	"context"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"

	"gopherwood/internal/platform/concurrent"
)

// compactions implements pebble.CompactionScheduler. It runs one compaction at a time, and none after the database has
// failed. Unlike the engine's own scheduler it has no timer, which would wake up an idle server for each of its disks.
type compactions struct {
	db     *DB
	engine pebble.DBForCompaction
	busy   atomic.Bool   // a compaction is running, or is being offered
	wake   chan struct{} // a compaction may be waiting
	stop   func()
}

func newCompactions(db *DB) *compactions {
	return &compactions{db: db, wake: make(chan struct{}, 1), stop: func() {}}
}

func (c *compactions) Register(_ int, engine pebble.DBForCompaction) { c.engine = engine }

func (c *compactions) start() { c.stop = concurrent.Start(c.run) }

func (c *compactions) Unregister() { c.stop() }

// TrySchedule leaves every compaction to run, which may call the engine back.
func (c *compactions) TrySchedule() (bool, pebble.CompactionGrantHandle) {
	c.notify()
	return false, nil
}

func (c *compactions) UpdateGetAllowedWithoutPermission() { c.notify() }

func (c *compactions) notify() { concurrent.Notify(c.wake) }

func (c *compactions) run(ctx context.Context) {
	for concurrent.Await(ctx, c.wake) == nil {
		if c.db.Err() != nil || c.busy.Load() {
			continue
		}
		if waiting, _ := c.engine.GetWaitingCompaction(); waiting {
			if c.busy.Store(true); !c.engine.Schedule(c) {
				c.busy.Store(false)
			}
		}
	}
}

// Done and the methods below implement pebble.CompactionGrantHandle.
func (c *compactions) Done() {
	c.busy.Store(false)
	c.notify()
}

func (*compactions) Started()                                          {}
func (*compactions) MeasureCPU(pebble.CompactionGoroutineKind)         {}
func (*compactions) CumulativeStats(pebble.CompactionGrantHandleStats) {}
