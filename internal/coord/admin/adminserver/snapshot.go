package adminserver

import (
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"gopherwood/internal/coord/admin/access"
	"gopherwood/internal/coord/server"
)

// quorumRemedy is what to do when a snapshot fails for lack of a quorum. rep may be nil.
func quorumRemedy(rep server.Replicator) string {
	cause := "If the quorum is lost for good, run `gopherwood cluster recover`"
	if rep != nil && rep.Status().QuorumPresent {
		cause = "A majority is connected, so look for slow disks and links with `gopherwood cluster doctor`"
	}
	return "retry when the ensemble has a quorum. " + cause + "; for a possibly stale copy, run `gopherwood cluster backup --allow-stale`"
}

// gate admits one snapshot at a time, and one per interval. Whoever has entered leaves with Unlock.
type gate struct {
	sync.Mutex
	last time.Time
}

// enter is false while one is under way or the last one began less than interval ago.
func (g *gate) enter(interval time.Duration) bool {
	if !g.TryLock() {
		return false
	}
	if time.Since(g.last) < interval {
		g.Unlock()
		return false
	}
	g.last = time.Now()
	return true
}

// snapshot is a command that streams the server's state in the format of docs/format/tree-snapshot.md (ZOOKEEPER-4570).
// The state is that of one moment; taking it stops nobody for longer than it takes to note which pages there are.
// It is used as a backup, so it holds every write that was acknowledged before the request.
func (o *Operator) snapshot(c *call) {
	if err := server.ReadBarrier(o.srv, snapshotBarrierTimeout); err != nil { // first, so that a retry is not rate limited
		o.snapshotErrors.Add(1)
		c.fail(http.StatusServiceUnavailable, "a snapshot could miss acknowledged writes: "+err.Error()+"; "+quorumRemedy(o.srv.Replica()))
		return
	}
	if !o.Gate.admitCommand(c, access.Export) { // again: the first check may have seen a stale ACL, or the empty tree of a server that is starting
		return
	}
	if !o.snapshots.enter(o.cfg.Interval) {
		o.snapshotsLimited.Add(1)
		c.fail(http.StatusTooManyRequests, "one snapshot per "+o.cfg.Interval.String()+" (admin.rateLimiterIntervalInMS), one at a time")
		return
	}
	v, read := o.srv.TakeView()
	done := func() {
		read()
		o.snapshots.Unlock()
	}
	v.Unstage()                        // what somebody else restores just now is not of this state
	size, err := v.WriteTo(io.Discard) // so that the reader knows whether it got all of it
	if err != nil {
		o.snapshotErrors.Add(1)
		done()
		c.fail(http.StatusInternalServerError, err.Error())
		return
	}
	c.writer.Header().Set("last_zxid", hex(v.Zxid())) // names of headers have no case
	c.writer.Header().Set("snapshot_size", strconv.FormatInt(size, 10))
	if q := c.request.URL.Query(); q.Has("streaming") && !strings.EqualFold(q.Get("streaming"), "true") {
		done()
		return
	}
	c.writer.Header().Set("Content-Length", strconv.FormatInt(size, 10))
	c.stream = func(w io.Writer) error {
		defer done()
		_, err := v.WriteTo(w)
		return err
	}
}
