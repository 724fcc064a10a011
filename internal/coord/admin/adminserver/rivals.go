package adminserver

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"syscall"
	"time"

	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/member"
)

// Rival is an old server of ZooKeeper's that leads again although this ensemble has the say: somebody has started it with its old
// configuration and data. Clients that find it write what nobody else will see.
type Rival struct {
	ID   uint64 `json:"id"`
	Addr string `json:"address"` // for clients
	Mode string `json:"mode"`    // "leader" or "standalone"
}

// rivals are ZooKeeper's old servers, as they have answered.
type rivals struct {
	mu    sync.Mutex
	asked map[uint64]answered // by number; guarded by mu
}

type answered struct {
	Rival      // without a Mode it is none
	silent int // how often it has not answered since then
}

// WatchRivals asks ZooKeeper's old servers now and then whether one leads again, until ctx ends. Only the server that
// leads asks, until rivalWatch after "migrate finish".
func (o *Operator) WatchRivals(ctx context.Context) {
	for concurrent.Sleep(ctx, rivalEvery) {
		o.lookForRivals(ctx)
	}
}

// possibleRivals are ZooKeeper's servers that may not lead; none if it is not for this server to look, or if ZooKeeper is to lead.
func (o *Operator) possibleRivals() member.Lines {
	_, source, _ := o.srv.Migration().Standby()
	if _, state, on := o.srv.Migration().Following(); on && !state.Elected || !o.srv.IsLeading() {
		return nil
	}
	return member.ParseContacts(cmp.Or(source, o.oldServers.servers()))
}

// lookForRivals asks each of them once, one after the other.
func (o *Operator) lookForRivals(ctx context.Context) {
	if o.srv.IsServing() { // else the state may be of the past
		_, state, _ := o.srv.Migration().Following()
		_, source, _ := o.srv.Migration().Standby()
		if err := o.oldServers.update(cmp.Or(state.Source, source), time.Now()); err != nil {
			o.cfg.Log.Warn("ZooKeeper's old servers may not be monitored for split brain after a restart", "error", err)
		}
	}
	lines := o.possibleRivals()
	o.rivals.keep(lines)
	for _, id := range lines.IDs() {
		l := lines[id]
		if l.ClientAddr() == "" { // the line does not say the port
			continue
		}
		mode, err := o.cfg.Network.LeadingMode(ctx, l.ClientAddr())
		if mode == "leader" && !o.rivals.leads(id) { // the one that has just handed over says so until its next tick
			concurrent.Sleep(ctx, rivalConfirm)
			mode, err = o.cfg.Network.LeadingMode(ctx, l.ClientAddr())
		}
		if ctx.Err() != nil || len(o.possibleRivals()) == 0 { // it may lead by now
			return
		}
		switch was, is := o.rivals.note(l, mode, err); {
		case was != "" && is == "":
			o.cfg.Log.Info("split brain resolved: the old ZooKeeper server is no longer a leader", "number", l.ID, "address", l.ClientAddr())
		case was != is:
			o.cfg.Log.Error("split brain: an old ZooKeeper server is a leader again with stale data, and writes accepted there are lost; stop it",
				"number", l.ID, "address", l.ClientAddr(), "mode", is)
		}
	}
}

// leads says whether a server has led when it was last asked.
func (r *rivals) leads(id uint64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.asked[id].Mode != ""
}

// keep forgets all servers but these.
func (r *rivals) keep(lines member.Lines) {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.asked, func(id uint64, _ answered) bool { return lines[id].ID != id })
}

// note notes what a server has answered, and returns the mode in which it led before, and leads.
func (r *rivals) note(l member.Line, mode string, err error) (was, is string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	old := r.asked[l.ID]
	a := answered{Rival: Rival{ID: l.ID, Addr: l.ClientAddr(), Mode: mode}}
	if err != nil && !errors.Is(err, syscall.ECONNREFUSED) {
		if a.silent = old.silent + 1; a.silent < rivalSilences {
			a.Mode = old.Mode
		}
	}
	if r.asked == nil {
		r.asked = make(map[uint64]answered)
	}
	r.asked[l.ID] = a
	return old.Mode, a.Mode
}

// Rivals are ZooKeeper's old servers that lead again, as far as this server knows: the one that leads looks for them.
func (o *Operator) Rivals() []Rival {
	return o.askedWhere(func(a answered) bool { return a.Mode != "" })
}

// unwatched are the old servers that this one can't reach, so that it would neither fence them nor see them lead.
func (o *Operator) unwatched() []Rival {
	return o.askedWhere(func(a answered) bool { return a.silent >= rivalSilences })
}

func (o *Operator) askedWhere(is func(answered) bool) (all []Rival) {
	if len(o.possibleRivals()) == 0 {
		return nil
	}
	o.rivals.mu.Lock()
	defer o.rivals.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(o.rivals.asked)) {
		if a := o.rivals.asked[id]; is(a) {
			all = append(all, a.Rival)
		}
	}
	return all
}
