package routing

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/platform/concurrent"
)

// ErrReplaced means that every metadata server now belongs to a different file system.
var ErrReplaced = errors.New("the servers now hold another file system: check their data directories, or connect again to use the new one")

// search looks for a metadata server that answers a request. Requests are hedged: while one makes no progress, a second
// search asks the other servers, and the first answer wins. So a silent server costs little, and a slow one is not cut off.
type search struct {
	router     *Router
	preferred  *atomic.Uint32 // the server to ask first next time
	hedgeAfter time.Duration
	forLeader  bool // only the leader serves the request
	kind       wire.Kind
	request    any
	waiting    []string // servers that the enclosing searches are waiting for
}

// run tries the servers in turn until one responds or refuses permanently, or ctx ends.
func (s search) run(ctx context.Context, first uint32, answer any) error {
	known := s.router.masters.Load()
	masters := known.all
	count, wait, timeout := uint32(len(masters)), minBackoff, attemptTimeout
	began, longest := time.Now(), maxBackoff
	if s.forLeader {
		longest = leadBackoff
	}
	if len(s.waiting) > 0 { // the first server may only be slow
		wait = leadBackoff
	}
	var last error
	var foreign []string // in this round
	for n := uint32(0); ; n++ {
		if i := (first + n) % count; !slices.Contains(s.waiting, masters[i]) {
			err := s.ask(ctx, i, masters[i], timeout, answer)
			refusal, refused := errors.AsType[*wire.Refusal](err)
			if refused && refusal.Code != wire.NotLeader && refusal.Code != wire.NotReady {
				return err
			}
			if refused && *refusal == *wire.ErrForeign {
				if foreign = append(foreign, masters[i]); known.replaced(foreign) {
					return ErrReplaced
				}
			}
			if leader := s.unlisted(refusal); leader != "" {
				err = s.ask(ctx, i, leader, timeout, answer)
			}
			if err == nil {
				return nil
			}
			cutShort := ctx.Err() != nil && errors.Is(err, ctx.Err())
			if last == nil || !cutShort && (!refused || refusal.Code != wire.NotLeader) {
				last = fmt.Errorf("%s: %w", masters[i], err)
			}
			if !refused && len(s.waiting) == 0 { // ctx may have ended, and the next call should not wait for this server again
				s.preferred.CompareAndSwap(i, (i+1)%count)
			}
			if errors.Is(err, context.DeadlineExceeded) {
				timeout = min(2*timeout, maxAttemptTimeout)
			}
		}
		if (n+1)%count > 0 && ctx.Err() == nil {
			continue
		}
		if last != nil && len(s.waiting) == 0 {
			s.router.NoteWait("the metadata servers", time.Since(began), last)
		}
		if !concurrent.Sleep(ctx, wait) {
			f, _ := s.router.Cluster()
			return &noResponseError{last: last, ended: ctx.Err(), first: f.Rev == 0}
		}
		known = s.router.masters.Load()
		masters, count, foreign, wait = known.all, uint32(len(known.all)), nil, min(2*wait, longest)
	}
}

// noResponseError is the error of a search whose context has ended.
type noResponseError struct {
	last, ended error
	first       bool // no server has answered before, so the addresses may be wrong
}

// TimedOut reports whether err means that the last server tried timed out, as opposed to failing.
func TimedOut(err error) bool {
	u, ok := errors.AsType[*noResponseError](err)
	return ok && errors.Is(u.last, context.DeadlineExceeded)
}

func (u *noResponseError) Unwrap() []error { return []error{u.last, u.ended} }

func (u *noResponseError) Error() string {
	text := fmt.Sprint("no metadata server responded: ", u.last)
	switch timedOut := errors.Is(u.last, context.DeadlineExceeded) || errors.Is(u.last, wire.ErrSilent); {
	case timedOut && u.first && !errors.Is(u.last, wire.ErrNotSent): // an HTTP server waits for the end of the line
		return text + "; if that is an admin port, use the server's main port; " +
			"otherwise see gopherwood cluster doctor"
	case timedOut || errors.Is(u.last, u.ended):
		return text
	}
	return fmt.Sprintf("%s (%v)", text, u.ended)
}

// unlisted returns the address of the leader that a refusal names, if that server would not be asked otherwise.
func (s search) unlisted(refusal *wire.Refusal) string {
	if refusal == nil {
		return ""
	}
	f, _ := s.router.Cluster()
	leader, ok := f.Server(refusal.Leader)
	if !ok || slices.Contains(s.router.masters.Load().all, leader.Addr) || slices.Contains(s.waiting, leader.Addr) {
		return ""
	}
	return leader.Addr
}

// ask sends a hedged request to addr, which is server i or the leader that it named.
func (s search) ask(ctx context.Context, i uint32, addr string, timeout time.Duration, answer any) error {
	link, preferred := s.router.Link(addr), s.preferred.Load()
	one := wire.WithIdleTimeout(ctx, timeout+link.Delay())
	var other any
	won := make(chan bool, 1)
	timer := time.AfterFunc(s.hedgeAfter, func() {
		if answer != nil {
			other = reflect.New(reflect.TypeOf(answer).Elem()).Interface()
		}
		won <- s.hedge(one, i, addr, other)
	})
	_, err := link.Call(one, s.kind, s.request, nil, answer, nil)
	one.Cancel()
	hedgeWon := !timer.Stop() && <-won
	switch {
	case err == nil:
		s.preferred.CompareAndSwap(preferred, i) // unless a better one has been found meanwhile
		if s.forLeader && s.router.Leader() != addr {
			s.router.leaderAddr.Store(&addr)
		}
	case !hedgeWon:
		return err
	case answer != nil:
		reflect.ValueOf(answer).Elem().Set(reflect.ValueOf(other).Elem())
	}
	return nil
}

// hedge waits until a request to addr makes no progress, and asks the servers after server i. If one of them answers, it
// cancels the request and returns true.
func (s search) hedge(request *wire.IdleContext, i uint32, addr string, answer any) bool {
	for request.Idle() < s.hedgeAfter {
		if !concurrent.Sleep(request, s.hedgeAfter-request.Idle()) {
			return false
		}
	}
	if len(s.waiting) == 0 && !s.forLeader { // if all servers are slow, hedges hold the budget, and so add little load
		if s.router.hedges.Acquire(request) != nil {
			return false
		}
		defer s.router.hedges.Unlock()
	}
	s.waiting = append(slices.Clip(s.waiting), addr)
	if s.run(request, i+1, answer) != nil {
		return false
	}
	request.Cancel()
	return true
}
