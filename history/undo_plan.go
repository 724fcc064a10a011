package history

import (
	"cmp"
	"maps"
	"slices"

	"gopherwood/history/change"
	"gopherwood/zk"
)

// verdict is what the planner has decided about a path.
type verdict struct {
	parent  *trail // nil if the parent has not changed, and so exists
	needed  bool   // a child is to be created, or stays
	create  bool
	remove  bool
	skip    Reason
	created int32 // children that the plan creates
	taken   int64 // the sequence numbers below it may be those of children
}

// planner turns trails into steps.
type planner struct {
	*Plan
	copies                         *copier // nil: there are none
	writes, creates, deletes, acls []Step
}

// fillPlan sets the steps of p and what it skips.
func fillPlan(p *Plan, t *trails, copies *copier) {
	all := slices.SortedFunc(maps.Values(t.byPath), func(a, b *trail) int { return comparePaths(a.path, b.path) })
	pl := planner{Plan: p, copies: copies}
	for _, tr := range slices.Backward(all) {
		if tr.path != zk.Root {
			tr.parent = t.byPath[zk.Parent(tr.path)]
		}
		if pl.decide(tr); tr.parent != nil && (tr.create || tr.current != nil && !tr.remove) {
			tr.parent.needed = true
		}
	}
	for _, tr := range all {
		if tr.create && tr.parent != nil && !tr.parent.takesChildren() {
			tr.create, tr.skip = false, ReasonParent
		} else if tr.create && tr.parent != nil {
			tr.parent.created++
		}
		if number, ok := sequenceOf(tr.path); ok && tr.parent != nil && (tr.create || tr.current != nil && !tr.remove) {
			tr.parent.taken = max(tr.parent.taken, int64(number)+1)
		}
	}
	for _, tr := range all {
		pl.addSteps(tr)
		if tr.skip != "" {
			pl.addSkip(Skip{Path: tr.path, Reason: tr.skip, Lost: pl.isLost(tr)}, tr, tr.target)
		}
		for _, n := range tr.displaced {
			pl.addSkip(Skip{Path: tr.path, Reason: ReasonReplaced, Lost: true}, tr, n)
		}
	}
	pl.Skipped = append(pl.Skipped, t.newer.skips(t.byPath)...)
	if copies != nil {
		pl.creates = append(pl.creates, copies.steps()...)
	}
	// Counters rise before anything is created below them, containers get their old children before they lose the new
	// ones, and ACLs, which may lock the caller out, come last.
	slices.Reverse(pl.deletes)
	slices.Reverse(pl.acls)
	p.Steps = slices.Concat(pl.writes, pl.creates, pl.deletes, pl.acls)
}

// addSkip lists n, and has it copied if it is a deleted znode that is lost otherwise.
func (pl *planner) addSkip(s Skip, tr *trail, n *change.Node) {
	ancestor := !tr.selected && s.Reason == ReasonParent // another session has deleted it
	if displaced := n != tr.target; s.Lost && pl.copies != nil && (displaced || ancestor || tr.isMissing()) && isCopyable(n) {
		s.Lost, s.Copy = false, pl.copies.add(tr.path, n, displaced)
	}
	pl.Skipped = append(pl.Skipped, s)
}

// isLost tells a skipped znode that cannot be restored from one that the undo leaves alone by design.
func (pl *planner) isLost(tr *trail) bool {
	if tr.isMissing() {
		return true
	}
	switch tr.skip {
	case ReasonExpired, ReasonConsumed, ReasonEphemeral, ReasonHasChildren, ReasonOtherSession, ReasonLater:
		return false
	}
	return pl.Options.Overwrite || tr.current == nil
}

// takesChildren reports whether the znode will exist and can have children.
func (tr *trail) takesChildren() bool {
	return tr.create || tr.current != nil && !isEphemeral(tr.current)
}

func isEphemeral(n *change.Node) bool { return n != nil && n.Kind == change.Ephemeral }

// decide says whether to create or remove a znode. Its children have been decided.
func (pl *planner) decide(tr *trail) {
	switch {
	case tr.current == nil && tr.target != nil && (tr.selected || tr.needed):
		tr.skip = pl.obstacleToCreate(tr)
		tr.create = tr.skip == ""
	case !tr.selected:
		if tr.authorWithheld && change.Within(tr.path, pl.Options.Path) && !isEphemeral(cmp.Or(tr.current, tr.target)) {
			tr.skip = ReasonAuthorWithheld
		}
	case tr.current != nil && tr.target == nil:
		tr.skip = pl.obstacleToRemove(tr)
		tr.remove = tr.skip == ""
	}
}

func (pl *planner) obstacleToCreate(tr *trail) Reason {
	switch n := tr.target; {
	case isEphemeral(n):
		return ReasonEphemeral
	case tr.expired && !tr.needed:
		return ReasonExpired
	case tr.late != "" && !(tr.reaped && tr.needed):
		return tr.late
	case tr.deleter == byOther && !tr.needed:
		return ReasonOtherSession
	case tr.deleter == byUnknown && !tr.needed:
		return ReasonAuthorWithheld
	case n.Withheld:
		return ReasonWithheld
	case tr.restored && !pl.Options.Overwrite && !(tr.reaped && tr.needed):
		return ReasonConsumed
	case n.Excluded:
		return ReasonExcluded
	case n.ACLMasked:
		return ReasonACLMasked
	}
	return ""
}

func (pl *planner) obstacleToRemove(tr *trail) Reason {
	switch {
	case isEphemeral(tr.current):
		return ReasonEphemeral
	case tr.late != "":
		return tr.late
	case tr.rewritten:
		return ReasonRewritten
	case !pl.Options.Overwrite:
		return ReasonCreated
	case tr.current.Withheld, pl.Withheld > 0: // it may have existed, and been deleted unseen
		return ReasonWithheld
	case tr.needed:
		return ReasonHasChildren
	}
	return ""
}

func (pl *planner) addSteps(tr *trail) {
	switch {
	case tr.create:
		pl.addCreate(tr)
	case tr.remove:
		pl.deletes = append(pl.deletes, Step{change.ActionDelete, tr.path, tr.current, nil})
	case tr.current != nil && tr.target != nil:
		pl.addRepairs(tr)
	}
}

func (pl *planner) addCreate(tr *trail) {
	n := tr.target // nothing else refers to it
	n.Sequence, n.Stat.Version, n.Stat.Aversion = tr.sequence, raised(tr.version, tr.keepsVersion), raised(tr.aversion, tr.keepsAversion)
	step := Step{change.ActionCreate, tr.path, nil, n}
	pl.creates = append(pl.creates, step)
	switch {
	case pl.Options.Plain:
		pl.noteLostCounter(tr, tr.created)
	case n.Sequence != 0 && step.isLarge():
		pl.creates = append(pl.creates, Step{change.ActionSetSequence, tr.path, nil, n})
	}
}

// raised is the version of a recreated znode. It is never -1, which means any version.
func raised(highest int32, keep bool) int32 {
	switch {
	case keep:
		return highest
	case highest == -2:
		return 0
	}
	return highest + 1
}

func (pl *planner) noteLostCounter(tr *trail, reached int32) {
	if higher(reached, tr.sequence) != reached {
		pl.LostCounters = append(pl.LostCounters, Counter{tr.path, tr.sequence, tr.taken > int64(reached)})
	}
}

// addRepairs adds the steps for a znode that existed then and exists now.
func (pl *planner) addRepairs(tr *trail) {
	current, target := tr.current, tr.target
	step := func(a change.Action) Step { return Step{a, tr.path, current, target} }
	interim := tr.hasInterimACL()
	if interim {
		pl.acls = append(pl.acls, step(change.ActionSetACL))
	}
	if (tr.selected || tr.created > 0) && !current.Withheld && !isEphemeral(current) && tr.sequence != tr.counter {
		if target.Sequence = tr.sequence; pl.Options.Plain {
			pl.noteLostCounter(tr, tr.counter+tr.created)
		} else {
			pl.writes = append(pl.writes, step(change.ActionSetSequence))
		}
	}
	if !tr.selected {
		return
	}
	dataDiffers, aclDiffers := !sameData(current, target) && !isQuotaStats(tr.path), !interim && !sameACL(current, target)
	switch reverts := pl.Options.Overwrite && tr.late == "" && !tr.rewritten && !isEphemeral(current); {
	case tr.isMissing() && isCopyable(target) && !reverts:
		tr.skip = ReasonReplaced
		return
	case isEphemeral(current) || isEphemeral(target):
		if !same(current, target) {
			tr.skip = ReasonEphemeral
		}
		return
	case tr.late != "":
		if dataDiffers || aclDiffers || !sameKind(current, target) {
			tr.skip = tr.late
		}
		return
	case current.Withheld || target.Withheld:
		tr.skip = ReasonWithheld
		return
	case tr.rewritten && (dataDiffers || aclDiffers):
		tr.skip = ReasonRewritten
		return
	case !sameKind(current, target):
		tr.skip = ReasonKind
	}
	switch {
	case !dataDiffers:
	case target.Excluded:
		tr.skip = ReasonExcluded
	case !pl.Options.Overwrite:
		tr.skip = ReasonDiffers
	default:
		pl.writes = append(pl.writes, step(change.ActionSetData))
	}
	switch {
	case !aclDiffers:
	case target.ACLMasked || current.ACLMasked:
		tr.skip = ReasonACLMasked
	case !pl.Options.Overwrite:
		tr.skip = ReasonDiffers
	default:
		pl.acls = append(pl.acls, step(change.ActionSetACL))
	}
}

// revival is the write that carries out s, guarded so that it fails if the znode has changed since.
func (s *Step) revival() change.Revival {
	r := change.Revival{Action: s.Action, Path: s.Path}
	switch n := s.Target; s.Action {
	case change.ActionCreate:
		r.Data, r.ACL, r.Kind, r.TTLMs, r.Sequence = n.Data, n.ACL, n.Kind, n.TTLMs, n.Sequence
		r.Version, r.Aversion, r.Ctime = n.Stat.Version, n.Stat.Aversion, n.Stat.Ctime
	case change.ActionSetData:
		r.Data, r.Guard = n.Data, s.Current.Stat.Mzxid
	case change.ActionSetACL:
		r.ACL, r.Guard, r.Aversion = n.ACL, s.Current.Stat.Czxid, s.Current.Stat.Aversion
	case change.ActionDelete:
		r.Guard = s.Current.Stat.Mzxid
	case change.ActionSetSequence:
		r.Sequence = n.Sequence
	}
	return r
}

// isLarge reports whether s fits into no batch of revivals.
func (s *Step) isLarge() bool {
	r := s.revival()
	return r.Size() > change.MaxReviveBytes
}
