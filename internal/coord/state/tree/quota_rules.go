package tree

// QuotaRules says which hard quotas are marked for enforcement. The server that receives a write uses them to set
// Command.EnforceQuota; Apply ignores the marks. They are immutable, so they can be read without the tree's lock.
type QuotaRules struct {
	bindings *Subtrees[QuotaBinding] // of all quotas; nil if none is marked
}

// QuotaBinding is the set of the kinds of hard quotas that a write is under.
type QuotaBinding uint8

// The kinds of hard quotas.
const (
	QuotaMarked QuotaBinding = 1 << iota
	QuotaUnmarked
)

// QuotaRulesOf returns the present rules. It caches them in the tree, so the caller needs exclusive access.
func QuotaRulesOf(t *Tree) *QuotaRules {
	if t.quotas.rules != nil {
		return t.quotas.rules
	}
	rules, bindings := new(QuotaRules), (*Subtrees[QuotaBinding])(nil)
	for q := range t.Quotas {
		switch {
		case q.CountHardLimit < 0 && q.BytesHardLimit < 0:
			bindings = bindings.With(q.Path, 0)
		case q.Marked:
			bindings = bindings.With(q.Path, QuotaMarked)
			rules.bindings = bindings
		default:
			bindings = bindings.With(q.Path, QuotaUnmarked)
		}
	}
	recountEphemerals(t)
	t.quotas.rules = rules
	return rules
}

// Binding says which kinds of hard quotas cover the operations. It is 0 if no quota is marked.
func (r *QuotaRules) Binding(ops []Op) (all QuotaBinding) {
	if r.bindings == nil {
		return 0
	}
	for i := range ops {
		binding, _ := r.bindings.Covering(chargedPath(&ops[i]))
		all |= binding
	}
	return all
}

// chargedPath is the path whose quota an operation may exceed; "" if it adds nothing.
func chargedPath(op *Op) string {
	switch EffectOf(op.Code) {
	case Creates, SetsData:
		if op.Mode.IsSequential() {
			parent, _, _ := split(op.Path)
			return parent
		}
		return op.Path
	}
	return ""
}

// MayExceed says which kinds of hard quotas the operations may exceed now. It does not count what they free.
func MayExceed(t *Tree, ops []Op) (all QuotaBinding) {
	added := map[*quotaDir]figures{}
	for i := range ops {
		op := &ops[i]
		_, d := t.quotas.covering(chargedPath(op))
		if d == nil || d.stats == 0 {
			continue
		}
		sum := added[d]
		if id := t.find(op.Path); id != 0 && EffectOf(op.Code) == SetsData {
			sum.bytes += max(0, dataGrowth(t.nodes.at(id), op.Data))
		} else {
			sum.count, sum.bytes = sum.count+1, sum.bytes+int64(len(op.Data))
		}
		added[d] = sum
		limit, _ := parseFigures(t.data(t.nodes.at(d.limits)))
		used, _ := parseFigures(t.data(t.nodes.at(d.stats)))
		count, tooMany := limit.exceeded(QuotaCount, used.count, sum.count)
		bytes, tooLarge := limit.exceeded(QuotaBytes, used.bytes, sum.bytes)
		switch exceeded := tooMany && count.Hard || tooLarge && bytes.Hard; {
		case exceeded && limit.marked:
			all |= QuotaMarked
		case exceeded:
			all |= QuotaUnmarked
		}
	}
	return all
}
