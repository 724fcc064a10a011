package sim

import (
	"fmt"
	"slices"

	"gopherwood/history/change"
	"gopherwood/internal/coord/admission"
	front "gopherwood/internal/coord/server"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/wire"
	"gopherwood/internal/sim/engine"
	"gopherwood/zk"
)

// limitedPaths are the subtrees that get quotas. /c never has one.
var limitedPaths = [...]string{"/a", "/b", lockPath, witnessPath}

// LimitStats count what quotas did in the profile Limits.
type LimitStats struct {
	Changes, Removals   int
	Delayed             int // requests, as the servers count them under quotas that have only rates
	Outlasted           int // requests that were answered after more than their session's timeout
	UnaskedPings        int
	Watches, Ephemerals int // that were refused
}

func (s *LimitStats) fields() []engine.StatField {
	return []engine.StatField{
		{Name: "quotas set", N: &s.Changes}, {Name: "quotas removed", N: &s.Removals},
		{Name: "delayed", N: &s.Delayed}, {Name: "delayed beyond a timeout", N: &s.Outlasted},
		{Name: "unasked pings", N: &s.UnaskedPings},
		{Name: "watches refused", N: &s.Watches}, {Name: "ephemerals refused", N: &s.Ephemerals},
	}
}

// isOnlyLimited reports whether quotas are all that gets in the clients' way.
func (s *world) isOnlyLimited() bool { return s.Params.Limits && s.Options.Faults() == engine.Calm }

// operator changes the quotas, through a session of its own that is checked like any other.
type operator struct {
	client *zkClient
	rand   engine.Random

	// These are looked up only.
	hadWatches, hadEphemerals map[string]bool // the subtrees for which it has ever asked for such a limit
	throttled                 map[serverPath]int64
}

type serverPath struct {
	server uint16
	path   string
}

func newOperator(s *world) *operator {
	o := &operator{
		client: newZKClient(s, len(s.swarm.clients)+1), rand: s.NewRandom(engine.StreamLimits, 0),
		hadWatches: map[string]bool{}, hadEphemerals: map[string]bool{}, throttled: map[serverPath]int64{},
	}
	o.client.idles, o.client.lock.on = true, false
	s.swarm.clients = append(s.swarm.clients, o.client)
	s.After(0, o.step)
	return o
}

func limitsPath(path string) string { return admission.QuotaRoot + path + "/zookeeper_limits" }

// step changes one quota. It does not know what came of its earlier writes, so some of these fail.
func (o *operator) step() {
	s, k := o.client.sim, o.client.link
	if s.Now >= s.Params.FaultPhase {
		return
	}
	s.After(o.rand.About(s.Params.FaultPhase/20), o.step)
	o.countDelays()
	if k == nil || !k.established {
		return
	}
	stats, path := &s.swarmStats.Limits, limitedPaths[o.rand.IntN(len(limitedPaths))]
	count := func(n *int) func(*zkReply) {
		return func(r *zkReply) {
			if r.code == zk.OK {
				*n++
			}
		}
	}
	if o.rand.Chance(0.2) {
		k.single(&tree.Op{Code: zk.OpDelete, Path: limitsPath(path), Version: -1}, count(&stats.Removals))
		return
	}
	limits := o.drawLimits(path)
	k.single(&tree.Op{Code: zk.OpSetData, Path: limitsPath(path), Data: limits, Version: -1}, count(&stats.Changes))
	k.single(&tree.Op{Code: zk.OpCreate, Path: admission.QuotaRoot + path, ACL: zk.OpenACL()}, nil)
	k.single(&tree.Op{Code: zk.OpCreate, Path: limitsPath(path), Data: limits, ACL: zk.OpenACL()},
		count(&stats.Changes))
}

// drawLimits returns the data of a quota's znode.
func (o *operator) drawLimits(path string) []byte {
	r, text := o.rand, []byte("count=-1,bytes=-1")
	if r.Chance(0.7) {
		text = fmt.Appendf(text, ",requestsPerSecond=%d", 1<<r.IntN(8))
	}
	if r.Chance(0.4) {
		text = fmt.Appendf(text, ",bytesPerSecond=%d", 64<<r.IntN(9))
	}
	if r.Chance(0.4) {
		text, o.hadWatches[path] = fmt.Appendf(text, ",watches=%d", r.IntN(4)), true
	}
	if r.Chance(0.4) {
		text, o.hadEphemerals[path] = fmt.Appendf(text, ",ephemerals=%d", r.IntN(3)), true
	}
	return text
}

// countDelays adds what the servers have throttled since the last call, under the quotas that refuse nothing.
func (o *operator) countDelays() {
	s := o.client.sim
	for _, v := range s.Servers {
		if v.Process == nil {
			continue
		}
		uses, throttled := front.QuotaUses(serviceOf(v.Process).srv)
		for _, path := range limitedPaths {
			key := serverPath{v.ID, path}
			if !slices.ContainsFunc(uses, func(u front.QuotaUse) bool { return u.Path == path && !u.IsRate }) {
				s.swarmStats.Limits.Delayed += int(max(0, throttled[path]-o.throttled[key]))
			}
			o.throttled[key] = throttled[path]
		}
	}
}

// removeAll ends the limits after the faults, so that the clients can work off their backlogs.
func (o *operator) removeAll() {
	for _, path := range limitedPaths {
		o.client.link.single(&tree.Op{Code: zk.OpDelete, Path: limitsPath(path), Version: -1}, nil)
	}
}

// isUnder reports whether a path is in one of some subtrees.
func isUnder(subtrees map[string]bool, path string) bool {
	return slices.ContainsFunc(limitedPaths[:], func(top string) bool {
		return subtrees[top] && change.Within(path, top)
	})
}

// mayRefuse reports whether an operation creates an ephemeral znode where their number may be limited.
func (o *operator) mayRefuse(op tree.Op) bool {
	return tree.EffectOf(op.Code) == tree.Creates && op.Mode.IsEphemeral() && isUnder(o.hadEphemerals, op.Path)
}

// mayBeRefused reports whether a quota may keep a write from the log.
func (k *zkLink) mayBeRefused(call *zkCall) bool {
	o := k.client.sim.swarm.operator
	return o != nil && slices.ContainsFunc(call.ops, o.mayRefuse)
}

// skipRefused passes over the writes before the applied one that a quota may have refused. The client may not have
// heard of that yet. If it is told anything else about them, the check of that reply fails.
func (k *zkLink) skipRefused(applied []tree.Op) {
	for k.applied+1 < len(k.issued) && k.mayBeRefused(k.issued[k.applied]) &&
		!sameOps(k.issued[k.applied].ops, applied) {
		k.applied++
	}
}

// takeRefusal reports whether a reply says that a quota has no room, and checks that this is possible.
func (k *zkLink) takeRefusal(call *zkCall, r *zkReply, d *wire.Decoder) bool {
	s := k.client.sim
	o, stats := s.swarm.operator, &s.swarmStats.Limits
	if o == nil {
		return false
	}
	if s.isOnlyLimited() && s.Now-call.sentAt > k.client.timeout() {
		stats.Outlasted++
	}
	failed := 0
	if call.op == zk.OpMulti && r.code == zk.OK {
		var m wire.MultiResponse
		rest := *d
		m.Decode(&rest)
		for failed < len(m.Results) && m.Results[failed].Err != zk.ErrSystem {
			failed++
		}
		if failed == len(m.Results) {
			return false
		}
		*d = rest
	} else if r.code != zk.ErrSystem {
		return false
	}
	switch {
	case call.applied:
		k.fail("is told that a quota refuses write %d, which was applied", call.number)
	case call.ops != nil && o.mayRefuse(call.ops[failed]):
		call.refused = true
		stats.Ephemerals++
	case (call.left || call.op == zk.OpAddWatch) && isUnder(o.hadWatches, call.path) && k.watches[call.path] == 0:
		stats.Watches++
	default:
		k.fail("has operation %d on %q %s refused, and no quota is against it", call.op, call.path, opsText(call.ops))
	}
	return true
}

// delayedPing takes the reply to a ping in the profile Limits. A delayed connection gets those at any time, even
// without having asked.
func (k *zkLink) delayedPing() bool {
	s := k.client.sim
	if !s.Params.Limits {
		return false
	}
	if i := slices.IndexFunc(k.calls, func(c *zkCall) bool { return c.xid == zk.XidPing }); i >= 0 {
		k.calls = slices.Delete(k.calls, i, i+1)
	} else {
		s.swarmStats.Limits.UnaskedPings++
	}
	return true
}
