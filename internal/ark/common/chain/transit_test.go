package chain

import (
	"slices"
	"testing"

	"gopherwood/internal/ark/common/topology"
)

// congestedChain has a write whose transfer from the second target to the third takes long.
type congestedChain struct {
	*testChain
	losesSlow bool
}

func newCongestedChain(t *testing.T) *congestedChain {
	l := &congestedChain{testChain: newTestChain(t, topology.Serving, topology.Serving, topology.Serving)}
	l.chain.Min = 2
	l.reconfigure(topology.Serving, topology.Serving, topology.Serving)
	l.write(1, 1, "a")
	l.pass(times.Resend/2, true)
	return l
}

// pass lets time go by, in which the transfer moves or not.
func (l *congestedChain) pass(ms int64, moving bool) {
	for end := l.now + ms; l.now < end; l.now += 5 {
		mail, disks := l.mail, l.disks
		l.mail, l.disks = nil, nil
		lost := func(m *Message) bool { return m.To == 3 || (m.Kind == Slow && l.losesSlow) }
		for _, m := range slices.DeleteFunc(mail, lost) {
			l.targets[m.To].Receive(l.now, m)
		}
		for _, done := range disks {
			done()
		}
		if c := l.targets[2].chunks["a"]; c != nil && c.pending != nil {
			l.targets[2].InTransit(l.now, "a", c.pending.Version, moving)
		}
		l.renewLeases()
		for _, target := range l.targets {
			target.Tick(l.now)
		}
	}
}

func (l *congestedChain) wantSilent(ofHead, ofSecond topology.TargetID) {
	l.Helper()
	if a, b := l.targets[1].Report().Unresponsive, l.targets[2].Report().Unresponsive; a != ofHead || b != ofSecond {
		l.Errorf("the first two targets report %d and %d as silent; want %d and %d", a, b, ofHead, ofSecond)
	}
}

func TestPausedTransferIsNotResent(t *testing.T) {
	l := newCongestedChain(t)
	l.pass(3*times.Resend, false)
	l.pass(10*times.SuccessorTimeout, true)
	l.wantSilent(0, 0)
	if l.sent[Update] != 2 {
		t.Errorf("%d updates were sent over two links", l.sent[Update])
	}
}

func TestProgressDownstreamCountsAfterAResend(t *testing.T) {
	l := newCongestedChain(t)
	l.losesSlow = true
	l.pass(3*times.Resend, true)
	l.losesSlow = false
	l.pass(10*times.SuccessorTimeout, true)
	l.wantSilent(0, 0)
}

func TestStalledTransferIsReported(t *testing.T) {
	l := newCongestedChain(t)
	l.pass(times.SuccessorTimeout+times.Resend, false)
	l.wantSilent(0, 3)
	slow := l.sent[Slow]
	l.pass(3*times.SuccessorTimeout, false)
	if l.sent[Slow] != slow {
		t.Error("the head is still told to wait")
	}
}
