package service

import (
	"context"
	"maps"
	"slices"
	"time"

	"gopherwood/internal/platform/concurrent"
	"gopherwood/replica"
)

// lease is a lease in the replicated state. No clock is replicated: the leader proposes its expiry when it has not seen
// a renewal for the TTL.
type lease struct {
	TTL      time.Duration
	Caller   string
	Renewals uint64
	Keys     map[string]bool

	renewed time.Time // on this member's monotonic clock
}

type grantRequest struct {
	TTLMs int64 `json:"ttl_ms"`
}

func (m *machine) grant(caller string, r grantRequest) (ID, error) {
	if r.TTLMs < MinTTL.Milliseconds() || r.TTLMs > MaxTTL.Milliseconds() {
		return ID{}, invalid("the TTL of a lease is between %v and %v", MinTTL, MaxTTL)
	}
	if len(m.Leases) >= MaxLeases {
		return ID{}, invalid("the service has %d leases already", MaxLeases)
	}
	ttl := time.Duration(r.TTLMs) * time.Millisecond
	m.Leases[m.Last] = &lease{TTL: ttl, Caller: caller, Keys: make(map[string]bool), renewed: time.Now()}
	return m.Last, nil
}

// callersLease returns nil if the lease has ended, or is another caller's.
func (m *machine) callersLease(id ID) *lease {
	if l := m.Leases[id]; l != nil && l.Caller == m.caller {
		return l
	}
	return nil
}

func (m *machine) renew(_ string, id ID) (struct{}, error) {
	l := m.callersLease(id)
	if l == nil {
		return struct{}{}, ErrNoLease
	}
	l.Renewals, l.renewed = l.Renewals+1, time.Now()
	return struct{}{}, nil
}

func (m *machine) revoke(_ string, id ID) (struct{}, error) {
	if m.callersLease(id) != nil {
		m.endLease(id)
	}
	return struct{}{}, nil
}

func (m *machine) attach(key string, id ID) error {
	l := m.callersLease(id)
	if l == nil {
		return ErrNoLease
	}
	m.detach(key)
	l.Keys[key], m.leaseOf[key] = true, id
	return nil
}

func (m *machine) detach(key string) {
	if l := m.Leases[m.leaseOf[key]]; l != nil {
		delete(l.Keys, key)
	}
	delete(m.leaseOf, key)
}

func (m *machine) endLease(id ID) {
	l := m.Leases[id]
	delete(m.Leases, id)
	m.caller = l.Caller
	for _, key := range slices.Sorted(maps.Keys(l.Keys)) {
		if m.leaseOf[key] == id { // unless the call for an earlier key has detached it
			delete(m.leaseOf, key)
			m.expire(m, key)
		}
	}
}

// expiry is a leader's decision. It holds while that one leads, and for the leases that no renewal has overtaken.
type expiry struct {
	Term     uint64
	Renewals map[ID]uint64
}

func (m *machine) expireLeases(_ string, e expiry) (struct{}, error) {
	for _, id := range slices.SortedFunc(maps.Keys(e.Renewals), ID.Compare) {
		if l := m.Leases[id]; l != nil && l.Renewals == e.Renewals[id] && e.Term == m.Last.Term {
			m.endLease(id)
		}
	}
	return struct{}{}, nil
}

// overdue returns the leases that have expired for a leader that has begun at a time, and when to look again.
func (m *machine) overdue(term uint64, began time.Time) (batches []expiry, wait time.Duration) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	now, wait := time.Now(), MinTTL
	for id, l := range m.Leases {
		if left := l.TTL - min(now.Sub(l.renewed), now.Sub(began)); left > 0 {
			wait = min(wait, left)
			continue
		}
		if len(batches) == 0 || len(batches[len(batches)-1].Renewals) == expiryBatch {
			batches = append(batches, expiry{term, make(map[ID]uint64)})
		}
		batches[len(batches)-1].Renewals[id] = l.Renewals
	}
	return batches, max(wait, expiryPause)
}

// expireLeases runs during a term of this member. Each lease gets its full TTL first, so that an outage does not count
// against its holder.
func (s *Service) expireLeases(term *replica.Term) {
	for ctx, began := term.Context(), time.Now(); ctx.Err() == nil; {
		batches, wait := s.m.overdue(term.Number, began)
		for _, batch := range batches {
			_, _, _ = invoke[struct{}](ctx, s, request{op: opExpire}, batch) // or the next search finds them again
		}
		concurrent.Sleep(ctx, wait)
	}
}

// Lease is a lease that this process holds and renews.
type Lease struct {
	ID ID // for Tx.Attach

	conn Conn
	ttl  time.Duration
	ctx  context.Context
	end  context.CancelCauseFunc
}

// Grant returns a new lease, and renews it after each third of its time to live. ctx bounds only this call.
func Grant(ctx context.Context, conn Conn, ttl time.Duration) (_ *Lease, err error) {
	l, sent := &Lease{conn: conn, ttl: ttl}, time.Now()
	l.ID, _, err = invoke[ID](ctx, conn, request{op: opGrant}, grantRequest{ttl.Milliseconds()})
	for err == nil && time.Since(sent) > ttl/2 {
		sent, err = l.renew(ctx)
	}
	if err != nil {
		return nil, err
	}
	l.ctx, l.end = context.WithCancelCause(context.Background())
	go l.keepAlive(sent)
	return l, nil
}

// renew returns a time from before the members saw the renewal.
func (l *Lease) renew(ctx context.Context) (time.Time, error) {
	sent := time.Now()
	_, _, err := invoke[struct{}](ctx, l.conn, request{op: opRenew, timeout: l.ttl / 6}, l.ID)
	return sent, err
}

func (l *Lease) keepAlive(sent time.Time) {
	trusted := l.ttl - l.ttl/10 // the leader's clock may be faster
	lost := time.AfterFunc(trusted-time.Since(sent), l.Abandon)
	defer lost.Stop()
	for concurrent.Sleep(l.ctx, l.ttl/3-time.Since(sent)) {
		var err error
		if sent, err = l.renew(l.ctx); err != nil {
			l.end(err)
			return
		}
		lost.Reset(trusted - time.Since(sent))
	}
}

// Context ends before the members can let the lease expire. Stop using what it protects then. A process that was
// suspended learns that late, so other systems should also get a fencing token, such as Tx.ID.
func (l *Lease) Context() context.Context { return l.ctx }

// Abandon stops the renewals, as the death of this process would.
func (l *Lease) Abandon() { l.end(ErrNoLease) }

// Revoke ends the lease now.
func (l *Lease) Revoke(ctx context.Context) error {
	l.Abandon()
	_, _, err := invoke[struct{}](ctx, l.conn, request{op: opRevoke}, l.ID)
	return err
}
