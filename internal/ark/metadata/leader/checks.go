package leader

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/fsck"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/ark/metadata/state"
)

// checks compares the namespace with the disks (package fsck), for operators and in the background, one at a time.
// An operator's check cancels the one in the background.
type checks struct {
	*registry
	queue chan *job

	mu      sync.Mutex // guards the following fields, and the reports of jobs
	jobs    map[uint64]*job
	summary wire.CheckSummary
	preempt context.CancelFunc // ends the last background check
}

// job is an operator's check.
type job struct {
	request wire.CheckRequest
	ctx     context.Context
	abandon *time.Timer
	done    chan struct{}
	report  wire.CheckReport
	err     error
}

func newChecks(r *registry) *checks {
	return &checks{
		registry: r, summary: r.state.Lineage().Checked,
		queue: make(chan *job, maxChecks), jobs: make(map[uint64]*job), preempt: func() {},
	}
}

func (c *checks) last() wire.CheckSummary {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.summary
}

// poll returns the result of a check, or its progress.
func (c *checks) poll(q wire.CheckRequest, by *wire.Peer) (*wire.CheckReport, error) {
	if c.rolledBack.Load() || c.now() <= Times.Evict {
		return nil, wire.Refused(wire.NotReady, "the leader has not heard from all servers yet")
	}
	j, err := c.job(q, by)
	if err != nil {
		return nil, err
	}
	select {
	case <-j.done:
	case <-time.After(pollWait):
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if j.err != nil && c.ctx.Err() != nil {
		return nil, wire.Refused(wire.NotLeader, "the leader has changed")
	}
	if j.err != nil {
		return nil, wire.Refused(wire.Invalid, "%v", j.err)
	}
	report := j.report
	return &report, nil
}

// job returns the job of a request, which it queues if it is new.
func (c *checks) job(q wire.CheckRequest, by *wire.Peer) (*job, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if j := c.jobs[q.ID]; j != nil {
		j.abandon.Reset(abandonAfter)
		return j, nil
	}
	if len(c.queue) == maxChecks {
		return nil, wire.Refused(wire.Invalid, "%d checks are already queued: try again when they have finished", maxChecks)
	}
	ctx, cancel := context.WithCancel(c.ctx)
	j := &job{request: q, ctx: ctx, done: make(chan struct{}), abandon: time.AfterFunc(abandonAfter, func() {
		cancel()
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.jobs, q.ID)
	})}
	if q.DeleteOrphans || q.Salvage || q.Apply || q.Accept {
		c.log.Info("an operator has started a repair", "by", by,
			"delete_orphans", q.DeleteOrphans, "salvage", q.Salvage, "accept_overwritten", q.Accept, "promote", q.Apply)
	}
	c.jobs[q.ID] = j
	c.queue <- j
	c.preempt()
	return j, nil
}

// trigger is a summary of the cluster; a change in it calls for a background check.
type trigger struct {
	rev         uint64
	corrupt     int
	quarantined int64
}

func triggerOf(s *wire.Status) (t trigger, possible bool) {
	for _, n := range s.Corrupt {
		t.corrupt += n
	}
	for _, seen := range s.Seen {
		for _, d := range seen.Disks {
			t.quarantined += d.Quarantined
		}
	}
	t.rev = s.Cluster.Rev
	return t, s.Waits == ""
}

func (c *checks) run(ctx context.Context, status func() *wire.Status) {
	var checked trigger
	var earliest, latest time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case j := <-c.queue:
			c.serve(j)
			continue
		case <-time.After(checkPause):
		}
		began := time.Now()
		t, possible := triggerOf(status())
		if !possible || began.Before(earliest) || t == checked && began.Before(latest) {
			continue
		}
		r, err := c.checkInBackground(ctx)
		if errors.Is(err, context.Canceled) {
			continue // it begins again after the operators' checks
		}
		checked, earliest, latest = t, time.Now().Add(checkDuty*time.Since(began)), time.Now().Add(checkEvery)
		if s := r.Summary; err != nil || s.Affected+s.OrphanChunks+s.Quarantined+s.Unchecked > 0 {
			latest = time.Now().Add(min(max(recheckEvery, recheckDuty*time.Since(began)), checkEvery))
		}
	}
}

// checkInBackground returns context.Canceled as soon as an operator's check is queued.
func (c *checks) checkInBackground(ctx context.Context) (wire.CheckReport, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c.mu.Lock()
	c.preempt = cancel
	if len(c.queue) > 0 {
		cancel()
	}
	c.mu.Unlock()
	r, err := c.check(ctx, fsck.Options{Rest: checkRest})
	return r, cmp.Or(ctx.Err(), err)
}

func (c *checks) serve(j *job) {
	defer close(j.done)
	q := j.request
	o := fsck.Options{Verify: q.Verify, DeleteOrphans: q.DeleteOrphans, Salvage: q.Salvage, Accept: q.Accept, Progress: func(s wire.CheckSummary) {
		c.mu.Lock()
		defer c.mu.Unlock()
		j.report.Summary = s
	}}
	var report wire.CheckReport
	var err error
	if q.Promote {
		o.Apply = q.Apply
		report, err = c.promote(j.ctx, o)
	} else {
		report, err = c.check(j.ctx, o)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	j.report, j.err = report, err
}

// check runs a check, and starts or ends the quarantine of the orphans that it finds.
func (c *checks) check(ctx context.Context, o fsck.Options) (wire.CheckReport, error) {
	v, since := c.state.CheckView()
	defer v.Names.Release()
	quarantine := c.cfg.Quarantine
	if since != 0 && c.state.Clock().HasPassed(time.UnixMicro(since), quarantine) {
		o.ExpiredBefore = since
	}
	r, err := fsck.Run(ctx, c, v, o)
	// Salvaged files were written after the backup too, and acceptance covers all files at once.
	accepted := (o.Accept || o.Salvage && r.Summary.Overwritten == 0) && err == nil && r.Summary.Unchecked == 0
	if accepted {
		r.Summary.Overwritten = 0
	}
	if o.Salvage || accepted || r.Summary.Salvaged > 0 {
		err = cmp.Or(err, c.invalidateCaches(accepted))
	}
	if err != nil {
		return r, err
	}
	s, next, now := &r.Summary, since, c.state.Clock().Now()
	switch {
	case s.OrphanChunks == 0 && (s.Unchecked == 0 || o.ExpiredBefore != 0):
		next = 0
	case s.OrphanChunks > 0 && (since == 0 || o.ExpiredBefore != 0 || since > now.Add(state.ClockJump).UnixMicro()):
		next = now.UnixMicro()
	}
	if next != since {
		_, err = c.Do(ctx, &wire.Command{Op: wire.OpRecordOrphans, Until: next})
	}
	if s.OrphanChunks > 0 {
		s.OrphansUntilMs = time.UnixMicro(next).Add(quarantine).UnixMilli()
	}
	if s.Deleted+s.Salvaged > 0 {
		c.log.Info("chunks released from quarantine", "deleted", s.Deleted, "salvaged", s.Salvaged)
	}
	err = cmp.Or(err, c.record(ctx, s))
	c.mu.Lock()
	defer c.mu.Unlock()
	c.summary = *s
	return r, err
}

// record commits the result of a check if its problems differ from the recorded ones, so that a failover keeps them.
func (c *checks) record(ctx context.Context, s *wire.CheckSummary) error {
	old := c.state.Lineage().Checked
	same := s.Damaged == old.Damaged && s.OrphanChunks == old.OrphanChunks
	if same && s.Overwritten == old.Overwritten && s.Epoch == old.Epoch {
		return nil
	}
	_, err := c.Do(ctx, &wire.Command{Op: wire.OpRecordCheck, Checked: s})
	return err
}

// invalidateCaches makes clients drop their cached data, even after a check that was cancelled.
func (c *checks) invalidateCaches(acceptOverwritten bool) error {
	_, err := c.Do(c.ctx, &wire.Command{Op: wire.OpInvalidateCaches, All: acceptOverwritten})
	return err
}

// Named implements fsck.Backend.
func (c *checks) Named(id namespace.Inode, truncations uint64) bool {
	v := c.state.Read()
	defer v.Release()
	a, err := v.Names().Stat(id)
	return err == nil && a.Nlink > 0 && a.Truncations == truncations
}
