package console

import (
	"context"
	"maps"
	"sync"
	"time"
)

// rounds are the requests under way.
type rounds struct {
	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup
}

// answer is what a member has said.
type answer[T any] struct {
	asked, at time.Time
	what      T
	err       error // why it has said nothing
	late      bool  // the other members may have newer answers

	earlier T       // the answer before it, for rates
	seconds float64 // since that one; 0: there is none
}

// poller asks all members the same now and then, while somebody wants to know. A member that hangs delays no other.
type poller[T any] struct {
	ask    func(ctx context.Context, id uint64, addr string) (T, error)
	rounds *rounds

	mu      sync.Mutex
	began   time.Time       // the last round
	settled <-chan struct{} // closed when that round is complete, or askPatience old
	answers map[uint64]answer[T]
}

// get returns the newest answers. It waits briefly for those under way, and leaves out outdated ones.
func (p *poller[T]) get(v *visit, members map[uint64]string) map[uint64]answer[T] {
	began := time.Now()
	<-p.begin(members)
	v.waited += time.Since(began)
	p.mu.Lock()
	defer p.mu.Unlock()
	all := maps.Clone(p.answers)
	maps.DeleteFunc(all, func(_ uint64, a answer[T]) bool { return a.err == nil && time.Since(a.at) > answerAge })
	return all
}

// expire makes the next get ask again.
func (p *poller[T]) expire() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.began = time.Time{}
}

// begin starts a round if one is due. It skips the members that still owe an answer.
func (p *poller[T]) begin(members map[uint64]string) (settled <-chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.rounds.ctx.Err() != nil {
		return p.rounds.ctx.Done()
	}
	if time.Since(p.began) < askEvery {
		return p.settled
	}
	patience, settle := context.WithTimeout(p.rounds.ctx, askPatience)
	previous := p.answers
	p.began, p.settled, p.answers = time.Now(), patience.Done(), map[uint64]answer[T]{}
	var round sync.WaitGroup
	for id, addr := range members {
		a := previous[id]
		if !a.late {
			round.Go(func() { p.update(id, addr) })
		}
		a.late = true
		p.answers[id] = a
	}
	p.rounds.wg.Go(func() {
		round.Wait()
		settle()
	})
	return p.settled
}

// update asks one member.
func (p *poller[T]) update(id uint64, addr string) {
	ctx, cancel := context.WithTimeout(p.rounds.ctx, askTimeout)
	defer cancel()
	a := answer[T]{asked: time.Now()}
	a.what, a.err = p.ask(ctx, id, addr)
	a.at = time.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	if was := p.answers[id]; was.err == nil && a.at.Sub(was.at) < rateSpan {
		a.earlier, a.seconds = was.what, a.at.Sub(was.at).Seconds()
	}
	p.answers[id] = a
}
