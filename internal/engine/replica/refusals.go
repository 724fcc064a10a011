package replica

import (
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/engine/peer"
)

// refusals remembers, for Status, which servers could not connect lately. Any goroutine may use it.
type refusals struct {
	services recentReasons // they and this server have refused each other as different services
	logins   recentReasons // a SASL login to them has failed
	foreign  recentReasons // they belong to another ensemble, and have tried to connect
}

// dialled takes the outcome of an attempt to connect.
func (r *refusals) dialled(server uint16, err error) {
	switch e, refused := errors.AsType[*peer.RefusedError](err); {
	case err == nil:
		r.logins.forget(server)
	case refused && e.Refusal == peer.RefusedService:
		r.services.note(server, e.Reason)
	case refused && e.Refusal == peer.RefusedLogin:
		r.logins.note(server, e.Reason)
	}
}

// admitted notes that a server has connected, and so belongs to no other ensemble.
func (r *refusals) admitted(server uint16) {
	r.foreign.forget(server)
	r.services.forget(server)
}

func (r *refusals) otherServices() map[uint16]string { return r.services.within(serviceMemory) }
func (r *refusals) failedLogins() map[uint16]string  { return r.logins.within(serviceMemory) }
func (r *refusals) strangers() []uint16 {
	return slices.Sorted(maps.Keys(r.foreign.within(foreignMemory)))
}

// recentReasons has the last reason of each of up to datadir.MaxPeers servers.
type recentReasons struct {
	mu  sync.Mutex
	all map[uint16]datedReason
}

type datedReason struct {
	reason string
	at     time.Time
}

func (r *recentReasons) note(server uint16, reason string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.all == nil {
		r.all = make(map[uint16]datedReason)
	}
	if _, known := r.all[server]; known || len(r.all) < datadir.MaxPeers {
		r.all[server] = datedReason{reason, time.Now()}
	}
}

func (r *recentReasons) forget(server uint16) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.all, server)
}

// within drops the reasons that are older than age, and returns the others; nil if there are none.
func (r *recentReasons) within(age time.Duration) (reasons map[uint16]string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.all, func(_ uint16, d datedReason) bool { return time.Since(d.at) > age })
	for server, d := range r.all {
		if reasons == nil {
			reasons = make(map[uint16]string)
		}
		reasons[server] = d.reason
	}
	return reasons
}
