package ark

import (
	"slices"

	"gopherwood/internal/ark/common/detector"
	"gopherwood/internal/ark/common/topology"
)

// masters are one replicated state and whoever leads it, or thinks so.
type masters struct {
	w       *world
	leader  *master // nil between two
	old     *master // still thinks that it leads
	time    int64   // theirs, in microseconds: it never goes back
	pending []topology.Chain
}

type master struct {
	judge    *topology.Coordinator
	detector *detector.Detector
	speed    float64          // of its clock
	ahead    int64            // of its wall clock
	chains   []topology.Chain // as it knew them when it was deposed
}

func (m *masters) begin(w *world) {
	m.w = w
	m.elect()
	var decide func()
	decide = func() {
		m.decide()
		w.after(tick, decide)
	}
	decide()
}

func (m *masters) elect() {
	w := m.w
	w.Leaders++
	l := &master{speed: 0.8 + 0.4*w.r.Float64(), ahead: w.between(0, 200)}
	l.judge = topology.NewCoordinator(masterTimes, l.clock(w))
	l.detector = detector.New(detectorTimes, 0, l.clock(w))
	l.judge.MinCopies = w.minCopies
	m.leader = l
}

func (l *master) clock(w *world) int64 { return int64(float64(w.now) * l.speed) }

// change deposes the leader. What it had proposed comes into force before the next one begins, or never.
func (m *masters) change() {
	if m.leader == nil {
		return
	}
	m.leader.chains = clone(m.w.chains)
	old := m.leader
	m.old, m.leader = old, nil
	m.w.after(m.w.between(10, 600), func() { // it learns of it
		if m.old == old {
			m.old = nil
		}
	})
	for _, next := range m.pending {
		if m.w.oneIn(2) {
			m.take(next)
		}
	}
	m.pending = nil
	m.w.note("the masters have no leader")
	d := m.w.between(1, 200)
	m.w.trouble = max(m.w.trouble, m.w.now+d)
	m.w.after(d, m.elect)
}

func clone(chains []topology.Chain) []topology.Chain {
	chains = slices.Clone(chains)
	for i := range chains {
		chains[i].Members = slices.Clone(chains[i].Members)
	}
	return chains
}

func (m *masters) take(next topology.Chain) {
	if m.w.chains[next.ID].Advance(next) {
		m.w.Versions++
		m.w.note("chain %d: version %d %v", next.ID, next.Version, next.Members)
	}
}

// decide has the leader propose changes; each is agreed on some time later.
func (m *masters) decide() {
	l := m.leader
	if l == nil {
		return
	}
	now, view := l.clock(m.w), detector.View{}
	for i := range m.w.nodes {
		view.Servers = append(view.Servers, uint16(i+1))
	}
	l.detector.Stalled(now, l.judge.TakeStalls())
	l.judge.SetPatience(l.detector.Patience(now, view))
	l.judge.Exclude(l.detector.Step(now, view).Exclusions)
	for i := range m.w.chains {
		next, changed := l.judge.Decide(l.clock(m.w), &m.w.chains[i])
		if !changed {
			continue
		}
		m.pending = append(m.pending, next)
		d := m.w.between(1, 20)
		if m.w.oneIn(3) {
			d += m.w.between(0, 100)
		}
		m.w.after(d, func() {
			if i := slices.IndexFunc(m.pending, func(c topology.Chain) bool { return c.ID == next.ID }); m.leader == l && i >= 0 {
				m.pending = slices.Delete(m.pending, i, i+1)
				m.take(next)
			}
		})
	}
}

// answer is what a node learns about one of its targets.
type answer struct {
	target topology.TargetID
	chain  topology.Chain
	time   int64
}

// heard takes a node's reports, and answers once the leader knows that it still leads.
func (m *masters) heard(reports []topology.Report, reply func([]answer)) {
	w, l := m.w, m.leader
	if m.old != nil && w.oneIn(3) {
		l = m.old
	}
	if l == nil {
		return
	}
	var may []topology.TargetID
	for _, r := range reports {
		l.detector.Heard(l.clock(w), r.Target.Slot().Server(), detector.Vitals{Process: r.Disk<<32 + r.Incarnation})
		if r.Unresponsive != 0 {
			w.note("target %d waits for %d", r.Target, r.Unresponsive)
		}
		if l.judge.Observe(l.clock(w), r) {
			may = append(may, r.Target)
		}
	}
	w.after(w.between(1, 4), func() {
		chains := w.chains
		if m.leader != l {
			return
		}
		m.time = max(m.time, 1000*(w.now+l.ahead))
		var answers []answer
		for _, t := range may {
			if c := &chains[chainOf(t)]; l.judge.MayGrantLease(c, t) {
				answers = append(answers, answer{t, clone([]topology.Chain{*c})[0], m.time})
			}
		}
		reply(answers)
	})
}
