package wire

import (
	"context"
	"net"
	"slices"
	"time"

	"gopherwood/internal/platform/concurrent"
)

// Widen lets the link have at least n lanes, up to maxLanes.
func (l *Link) Widen(n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.width = max(l.width, min(n, maxLanes))
}

// takeLane returns a lane on which the caller may send a request. It must call releaseLane.
func (l *Link) takeLane(ctx context.Context, t *transfer) (*lane, laneCall, error) {
	if err := t.await(ctx, l.laneTurn); err != nil {
		return nil, laneCall{}, err
	}
	c, call, ok := l.reserveLane(t)
	var err error
	for !ok && err == nil {
		if err = t.await(ctx, l.laneFreed); err == nil {
			c, call, ok = l.reserveLane(t)
		}
	}
	l.laneTurn <- struct{}{}
	if c != nil || err != nil {
		return c, call, err
	}
	nc, err := l.connect(ctx, t)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.dialing--
	if err == nil && l.closed {
		nc.raw.Close()
		err = net.ErrClosed
	}
	if err != nil {
		concurrent.Notify(l.laneFreed)
		return nil, call, err
	}
	c = newLane(nc, &l.monitor)
	l.lanes = append(l.lanes, c)
	return c, c.beginLocked(t), nil
}

// reserveLane prefers an idle lane to a new one, and that to the one with the fewest calls. It returns true without a
// lane if the caller is to dial one.
func (l *Link) reserveLane(t *transfer) (*lane, laneCall, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var best *lane
	for _, c := range l.lanes {
		// Reads are often canceled, which must not interrupt a write.
		alike := len(c.calls) == 0 || c.uploading == t.upload
		if alike && c.hasRoomLocked() && (best == nil || len(c.calls) < len(best.calls)) {
			best = c
		}
	}
	if (best == nil || len(best.calls) > 0) && len(l.lanes)+l.dialing < l.width {
		l.dialing++
		return nil, laneCall{}, true
	}
	if best == nil {
		return nil, laneCall{}, false
	}
	return best, best.beginLocked(t), true
}

// hasRoomLocked reports whether the lane takes another call. It pipelines only fast ones: on a slow link that would
// gain nothing, and the traffic of later calls would pass for the progress of one that hangs.
func (c *lane) hasRoomLocked() bool {
	fast := len(c.calls) == 0 || time.Since(c.calls[0].start) < pipelineTime
	return fast && !c.sending && len(c.calls) < c.depth && c.ended.Err() == nil
}

func (c *lane) beginLocked(t *transfer) laneCall {
	c.last++
	call := laneCall{c.last, time.Now(), make(chan frame, 1)}
	c.calls, c.sending, c.uploading = append(c.calls, call), true, t.upload
	t.lane.Store(c)
	return call
}

// markSent lets the next caller send on a lane.
func (l *Link) markSent(c *lane) {
	l.mu.Lock()
	defer l.mu.Unlock()
	c.sending = false
	if c.hasRoomLocked() {
		concurrent.Notify(l.laneFreed)
	}
}

// releaseLane ends a call. A lane on which one got no response has been closed. saturated says that the response was
// slow to arrive: then the link is the limit, and queued requests would only be lost when one is canceled.
func (l *Link) releaseLane(c *lane, call laneCall, err error, saturated bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	c.calls = slices.DeleteFunc(c.calls, func(other laneCall) bool { return other == call })
	c.depth = min(c.depth+1, maxDepth)
	if saturated || time.Since(call.start) >= pipelineTime {
		c.depth = 1
	}
	if isResponse(err) {
		l.monitor.lanesDone.Store(true)
	} else {
		l.lanes = slices.DeleteFunc(l.lanes, func(other *lane) bool { return other == c })
	}
	concurrent.Notify(l.laneFreed)
}

// closeIdle closes the lanes without calls.
func (l *Link) closeIdle() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lanes = slices.DeleteFunc(l.lanes, func(c *lane) bool {
		if len(c.calls) == 0 {
			c.conn.raw.Close()
		}
		return len(c.calls) == 0
	})
}
