package migration

import (
	"cmp"
	"time"

	"gopherwood/internal/coord/migration/follow"
	"gopherwood/internal/coord/migration/standby"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/task"
	"gopherwood/zk"
)

// Config implements standby.Ensemble.
func (h standbyHost) Config() string {
	if config := h.m.standby.members.Load(); config != nil {
		return *config
	}
	return ""
}

// Lines implements standby.Ensemble.
func (h standbyHost) Lines() string {
	var source, handed string
	h.Read(func(t *tree.Tree, _ *standby.History) {
		source, _ = t.Standby()
		handed = t.Members()
	})
	ours, _ := member.ParseConfig(h.m.cfg.Ensemble.Listed())
	return cmp.Or(h.Config(), handed, LinesAfter(source, ours).String())
}

// Fences implements standby.Ensemble. A server that is out of touch may have missed a rollback.
func (h standbyHost) Fences() bool {
	_, followed, on := h.m.Following()
	silence, _ := h.m.cfg.Ensemble.Silence()
	return (!on || followed.Elected) && h.m.cfg.Readiness.IsServing() && silence < fenceSilence
}

// fenceSilence is how long ago a server that fences may have been in touch with the ensemble.
const fenceSilence = 2 * time.Second

// standbyHost is the server as package standby sees it.
type standbyHost struct {
	*task.Runner
	m *Migration
}

// Read implements standby.Ensemble.
func (h standbyHost) Read(do func(*tree.Tree, *standby.History)) {
	h.m.cfg.Store.Mu.RLock()
	defer h.m.cfg.Store.Mu.RUnlock()
	do(h.m.cfg.Store.Tree, &h.m.standby.history)
}

// View implements standby.Ensemble.
func (h standbyHost) View() (*tree.View, func()) { return h.m.cfg.Store.TakeView() }

// Submit implements standby.Ensemble.
func (h standbyHost) Submit(r *standby.Request, done func(zk.Code, int64, error)) error {
	if r.Op == zk.OpSync { // in the log, as the requests before it
		return h.m.cfg.Ensemble.Propose((&tree.Command{Kind: tree.KindSync}).Append(nil), forwardedWaiter{h.m, done})
	}
	return h.m.cfg.Clients.Submit(r, forwardedWaiter{h.m, done})
}

// forwardedWaiter is the waiter of a request.
type forwardedWaiter struct {
	m    *Migration
	done func(zk.Code, int64, error)
}

// Done implements replica.Waiter: on the loop goroutine, or with an error.
func (p forwardedWaiter) Done(result any, err error) {
	if err != nil {
		p.done(0, 0, err)
		return
	}
	if p.m.Hold(p, result) {
		return
	}
	r, _ := result.(*tree.Result)
	p.done(r.Code, p.m.cfg.Store.Tree.LastZxid(), nil)
}

// Begin implements standby.Ensemble.
func (h standbyHost) Begin(epoch int64) error {
	return h.m.proposeAsLeader(&tree.Command{Kind: tree.KindStandby, Epoch: epoch + tree.EpochGap})
}

// Joins implements standby.Ensemble.
func (h standbyHost) Joins() bool { return h.m.standby.joins.Load() }

// Members implements standby.Ensemble.
func (h standbyHost) Members(config string) error {
	if f := h.m.following.follower.Load(); f != nil {
		return f.Committed(config)
	}
	return nil
}

// Promised implements standby.Ensemble.
func (h standbyHost) Promised(number uint8) error {
	if _, state, _ := h.m.Following(); !state.Elected {
		return nil // it has been in the log for long
	}
	return h.m.cfg.Ensemble.Propose((&tree.Command{Kind: tree.KindPromise, Via: number}).Append(nil), nil)
}

// Heard implements standby.Ensemble.
func (h standbyHost) Heard(session int64) { h.m.standby.heard.add(session) }

// Number implements standby.Ensemble.
func (h standbyHost) Number() int64 { return h.numberOf(h.m.cfg.ID) }

// numberOf is the number under which one of our servers goes at ZooKeeper.
func (h standbyHost) numberOf(server uint64) int64 {
	lines := h.m.standby.theirs.Load()
	if lines == nil {
		return 0
	}
	return int64(follow.Number(server, *lines))
}

// Leader implements standby.Ensemble.
func (h standbyHost) Leader() (int64, bool) {
	ready := h.m.cfg.Readiness
	leader := member.ID(ready.LeaderID.Load())
	silence, limit := h.m.cfg.Ensemble.Silence()
	if leader == 0 || !ready.IsServing() && !h.m.following.silent.Load() || silence > limit {
		return 0, false
	}
	return h.numberOf(leader.Number()), true
}
