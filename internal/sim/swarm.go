package sim

import (
	"fmt"
	"slices"
	"sort"
	"strings"

	front "gopherwood/internal/coord/server"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/engine/node"
	"gopherwood/internal/sim/engine"
	"gopherwood/zk"
)

// swarm is all clients of the workload "server", and the chronicle that their checks go by.
type swarm struct {
	sim       *world
	chronicle *chronicle
	clients   []*zkClient
	tags      map[string]*zkLink // by user
	sessions  map[int64]*zkSession
	holder    holder // the last one
	feeds     []*feed
	operator  *operator // nil but in the profile Limits
}

// serviceParams are what a seed draws for the workload "server" beyond params.
type serviceParams struct {
	config       front.Config
	clients      int
	sessionMs    int32
	clientTickUs int64
	holdUs       int64 // for how long a client keeps a lock
	actUs        int64 // mean time between a client's bursts
	burst        int   // operations in one
	lockers      float64
	eager        bool // clients send what comes first behind their connect request, without waiting
	delayUs      int64
	window       int   // bytes of a line, each way
	originWindow int   // bytes that a server's clients may have proposed
	wakeUs       int64 // until a goroutine runs that may
	loopUs       int64 // until the loop takes what was proposed
	trouble      float64
	weights      [troubles]int
	history      historyParams
}

// grantedMs is the timeout that servers give.
func (p *serviceParams) grantedMs() int32 {
	return min(max(p.sessionMs, p.config.MinSessionTimeoutMs), p.config.MaxSessionTimeoutMs)
}

// drawService draws them, and the sources of chance of what belongs to the workload.
func (s *world) drawService() {
	s.sp = newServiceParams(s.NewRandom(engine.StreamService, 0), &s.Options)
	s.sp.drawPieces(s.NewRandom(engine.StreamPieces, 0))
	s.sp.history = drawHistory(s.NewRandom(engine.StreamHistory, 0), &s.Options)
	if s.serve != nil {
		s.serve(&s.sp)
	} else { // by a source of its own, so that the other seeds run as they would without it
		s.sp.config.KeeperExtensions = s.NewRandom(engine.StreamKeeper, 0).Chance(0.3)
	}
	if s.Params.Degraded {
		s.sp.degrade(s.EpisodeSessionMs())
	}
	if s.pairs != nil {
		s.sp.degrade(engine.PairSessionMs)
		s.sp.clients = min(s.sp.clients, 3) // each server gets two more
	}
	if s.Params.Stalls {
		s.sp.stallEach()
	}
	if s.isOnlyLimited() {
		s.sp.sessionMs = max(s.sp.sessionMs, limitedSessionMs)
	}
	s.taskRand, s.lineRand, s.zkRand = s.NewRandom(engine.StreamTask, 0), s.NewRandom(engine.StreamLine, 0), s.NewRandom(engine.StreamSwarm, 0)
}

// drawPieces lets writes with much data go through the log in pieces, in some seeds. Its source of chance is its own.
func (p *serviceParams) drawPieces(r engine.Random) {
	if r.Chance(0.4) {
		p.config.MaxEntry, p.config.PieceBytes = int(r.Between(1200, 2000)), int(r.Between(50, 1000))
	}
}

func newServiceParams(r engine.Random, o *engine.Options) serviceParams {
	p := serviceParams{
		clients: int(r.Between(2, 10)), sessionMs: int32(r.Between(400, 4000)), clientTickUs: r.Between(20, 80) * millisecond, holdUs: 300 * millisecond,
		actUs: r.Between(20, 300) * millisecond, burst: 1 << r.IntN(6), lockers: r.Float64() * 0.6, eager: r.Chance(0.5),
		delayUs: r.Between(50, 5000), window: 256 << r.IntN(9), originWindow: 512 << r.IntN(12),
		wakeUs: r.Between(0, 200), loopUs: r.Between(0, 300), trouble: r.Float64() * r.Float64() * 0.1,
	}
	c := &p.config
	c.TickMs = r.Between(100, 500)
	c.MinSessionTimeoutMs = int32(2 * c.TickMs)
	c.MaxSessionTimeoutMs = 5000
	c.MaxOutstanding = 1 << r.IntN(9)
	c.MaxOutBytes = 4 << 20
	c.Unobserved = r.Chance(0.5)
	c.LinearizableReads = r.Chance(0.15)
	if r.Chance(0.3) {
		c.Throttle.MaxRequests = 1 << r.IntN(6)
	}
	if r.Chance(0.2) {
		c.Throttle.GlobalOutstanding = 1 << r.IntN(8)
	}
	c.ReapInterval = 200e6
	for i := range p.weights {
		if r.Chance(0.7) {
			p.weights[i] = int(r.Between(1, 10))
		}
	}
	if o.Faults() == engine.Calm {
		p.trouble = 0
	}
	return p
}

// String tells what was drawn.
func (p *serviceParams) String() string {
	return fmt.Sprintf("%d clients with %d ms, burst %d each %d ms, %.2f lockers, eager %v, client delay %d µs, window %d B, origin window %d B, wake %d µs, loop %d µs, trouble %.3f %v; "+
		"tick %d ms, %d outstanding, %d requests at a time, %d in all, observed %v, linearizable reads %v, Keeper's extensions %v",
		p.clients, p.sessionMs, p.burst, p.actUs/millisecond, p.lockers, p.eager, p.delayUs, p.window, p.originWindow, p.wakeUs, p.loopUs, p.trouble, p.weights,
		p.config.TickMs, p.config.MaxOutstanding, p.config.Throttle.MaxRequests, p.config.Throttle.GlobalOutstanding, !p.config.Unobserved, p.config.LinearizableReads, p.config.KeeperExtensions)
}

// SwarmStats count what the clients of the workload "server" went through.
type SwarmStats struct {
	Requests, Replies, Writes, Reads, Syncs, Events, Sessions, Moves, Expired, Drops, HungUp, Unknown, Rearmed, Missed, Locks, Refused, Backpressure, Proposers, Witnessed, Judged, Undecided, Long int // Refused: connections
	Troubles                                                                                                                                                                                        [troubles]int

	History HistoryStats
	Limits  LimitStats

	KeeperReads, KeeperWrites, Subtrees int // Subtrees: recursive removals of more than one node
}

func (s *SwarmStats) fields() []engine.StatField {
	f := []engine.StatField{
		{Name: "requests", N: &s.Requests}, {Name: "replies", N: &s.Replies}, {Name: "writes", N: &s.Writes},
		{Name: "reads", N: &s.Reads}, {Name: "syncs", N: &s.Syncs}, {Name: "events", N: &s.Events},
		{Name: "sessions", N: &s.Sessions}, {Name: "moves", N: &s.Moves}, {Name: "expired", N: &s.Expired},
		{Name: "drops", N: &s.Drops}, {Name: "hung up", N: &s.HungUp}, {Name: "unknown outcomes", N: &s.Unknown},
		{Name: "rearmed", N: &s.Rearmed}, {Name: "missed events", N: &s.Missed}, {Name: "locks", N: &s.Locks},
		{Name: "connections refused", N: &s.Refused}, {Name: "writes in pieces", N: &s.Long},
		{Name: "full lines", N: &s.Backpressure}, {Name: "full origins", N: &s.Proposers},
		{Name: "witnessed", N: &s.Witnessed}, {Name: "nodes judged", N: &s.Judged},
		{Name: "undecided", N: &s.Undecided}, {Name: "Keeper's reads", N: &s.KeeperReads},
		{Name: "Keeper's writes", N: &s.KeeperWrites}, {Name: "subtrees removed", N: &s.Subtrees},
	}
	for i := range s.Troubles {
		f = append(f, engine.StatField{Name: troubleNames[i], N: &s.Troubles[i]})
	}
	return slices.Concat(f, s.History.fields(), s.Limits.fields())
}

// Add adds up.
func (s *SwarmStats) Add(o *SwarmStats) {
	a, b := s.fields(), o.fields()
	for i := range a {
		*a[i].N += *b[i].N
	}
}

// String lists the figures.
func (s *SwarmStats) String() string {
	var b strings.Builder
	for i, f := range s.fields() {
		if i > 0 {
			b.WriteString(", ")
		}
		fmt.Fprintf(&b, "%d %s", *f.N, f.Name)
	}
	return b.String()
}

func newSwarm(s *world) *swarm {
	w := &swarm{sim: s, tags: map[string]*zkLink{}, sessions: map[int64]*zkSession{}}
	s.swarm = w
	w.chronicle, w.feeds = newChronicle(s), newFeeds(s.NewRandom(engine.StreamHistory, 1))
	for i := range s.sp.clients {
		w.clients = append(w.clients, newZKClient(s, i+1))
	}
	return w
}

// applied holds a write that is applied for the first time against what its client has sent on that connection: the next write, unchanged, and nothing that an
// earlier connection of the session sent once the client knows that a later one has the session.
func (w *swarm) applied(cmd *tree.Command, done *written) {
	if cmd.Kind == tree.KindCloseSession {
		if se := w.sessions[cmd.Session]; se != nil {
			done.link, done.number = se.closing, -1
		}
		return
	}
	var k *zkLink
	for _, id := range cmd.Auth {
		if user, _, ok := strings.Cut(id.ID, ":"); ok && id.Scheme == "digest" {
			k = w.tags[user]
		}
	}
	if k == nil || k.session == nil || k.session.id != cmd.Session {
		w.sim.Fail("a write of session %x is applied that no client has sent: %v", cmd.Session, cmd.Ops)
	}
	if k.applied >= len(k.issued) {
		k.fail("has sent %d writes, and another is applied: %s", len(k.issued), opsText(cmd.Ops))
	}
	// A write in pieces is none before it is whole. If its session has moved or ended meanwhile it never is, nor does anything come of what was sent after it.
	gone := done.code == zk.ErrSessionMoved || done.code == zk.ErrSessionExpired
	for gone && (k.issued[k.applied].long || k.mayBeRefused(k.issued[k.applied])) &&
		k.applied+1 < len(k.issued) && !sameOps(k.issued[k.applied].ops, cmd.Ops) {
		k.applied++
	}
	k.skipRefused(cmd.Ops)
	call := k.issued[k.applied]
	if !sameOps(call.ops, cmd.Ops) {
		k.fail("has sent as write %d %s, and applied is %s", k.applied, opsText(call.ops), opsText(cmd.Ops))
	}
	if call.refused {
		k.fail("was told that a quota refuses write %d, and it is applied: %s", k.applied, opsText(cmd.Ops))
	}
	call.applied = true
	done.link, done.number = k, k.applied
	k.applied++
	if e := k.session.established; e != nil && e.number > k.number && done.code != zk.ErrSessionMoved && done.code != zk.ErrSessionExpired {
		k.fail("has gone on with connection %d, and only after that its write %d of this one is applied: %s", e.number, done.number, opsText(cmd.Ops))
	}
}

func sameOps(a, b []tree.Op) bool {
	if len(a) != len(b) {
		return false
	}
	for i := range a {
		x, y := &a[i], &b[i]
		if x.Code != y.Code || x.Path != y.Path || string(x.Data) != string(y.Data) || x.Mode != y.Mode || x.TTL != y.TTL || x.Version != y.Version {
			return false
		}
	}
	return true
}

func opsText(ops []tree.Op) string {
	var b strings.Builder
	for i := range ops {
		o := &ops[i]
		fmt.Fprintf(&b, "{%d %s %q mode %d version %d}", o.Code, o.Path, o.Data, o.Mode, o.Version)
	}
	return b.String()
}

// sessionEnded is called when a session's end is applied for the first time.
func (w *swarm) sessionEnded(id int64, l *life) {
	se := w.sessions[id]
	w.sim.Log(0, "session %x ends at zxid %x", uint64(id), uint64(l.closed), 0)
	if !l.expired {
		if se == nil || se.closing == nil {
			w.sim.Fail("session %x is closed, and its client has not asked for it", id)
		}
		return
	}
	if se == nil {
		return
	}
	if w.sim.isOnlyLimited() {
		w.sim.Fail("session %x of client %d expires, and nothing but a quota has held it up", id, se.client.id)
	}
	k := se.client.link
	if k == nil || k.session != se || !k.established {
		return // it has stopped: it knows that it is not connected
	}
	if w.sim.Params.Stalls && !se.client.trustsConnection() {
		return // it leaves at its next tick
	}
	w.overlaps(k)
	if !w.sim.peaceful() {
		return
	}
	long := 2 * se.client.timeout()
	well := max(k.madeAt, w.sim.TroubleAt, se.client.stalled, k.line.up.still) // since then; a client that sleeps sends nothing
	if now := w.sim.Now; now-well > long && now-k.lastHeard < se.client.timeout()/2 {
		k.fail("loses its session by expiry, while all is well and it is heard")
	}
}

// overlaps is called when a session expires whose client holds itself connected: it goes on with its locks while others
// get them. That may happen to a client that sleeps, or that is heard by nobody and still told of events.
func (w *swarm) overlaps(k *zkLink) {
	if w.sim.Params.Lossy {
		return // no network loses single messages of a connection, and so one after the other of those that keep a session alive
	}
	c := k.client
	if since := w.sim.Now - 2*c.timeout(); max(c.stalled, k.line.up.still) > since {
		return
	}
	k.fail("holds itself connected, heard its server %d ms ago, and its session has expired", (w.sim.Now-k.lastHeard)/millisecond)
}

// unrest says what is not yet as it has to be after the faults.
func (w *swarm) unrest() string {
	for _, c := range w.clients {
		switch k := c.link; {
		case c.isDead():
		case k == nil || !k.established:
			return fmt.Sprintf("client %d has no connection", c.id)
		case !c.idle:
			return fmt.Sprintf("client %d waits for %d replies of server %d", c.id, len(k.calls), k.server)
		}
	}
	return ""
}

func sortedPaths(m map[string]*armed) []string {
	paths := make([]string, 0, len(m))
	for p := range m {
		paths = append(paths, p)
	}
	sort.Strings(paths)
	return paths
}

// degrade gives the servers production's settings, and the clients a moderate load and no troubles of their own.
func (p *serviceParams) degrade(sessionMs int32) {
	p.config = front.Config{MinSessionTimeoutMs: 4000, MaxSessionTimeoutMs: 40_000, MaxOutstanding: front.DefaultMaxOutstanding, MaxOutBytes: front.DefaultMaxOutBytes}
	p.sessionMs, p.trouble, p.clientTickUs, p.actUs = sessionMs, 0, 200*millisecond, second
	p.burst, p.window, p.originWindow = min(p.burst, 4), 1<<20, node.MaxOriginBytes
}
