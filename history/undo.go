package history

import (
	"cmp"
	"context"
	"fmt"

	"gopherwood/history/change"
	"gopherwood/zk"
)

// UndoOptions says what to undo.
type UndoOptions struct {
	Path      string        // the top of the subtree
	To        change.Moment // the point to return to
	Session   int64         // if not 0, only the znodes that this session changed, as they were before it did
	Overwrite bool          // also revert existing znodes, and delete those created since
	Plain     bool          // use only ordinary writes, which need no feature level but cannot restore counters
	// Through, if not 0, is Plan.Through of a plan that was reviewed or partly applied. Znodes that have changed after it
	// are skipped, unless the change was a step of that plan.
	Through int64
	// Into, if not empty, is a path below which the deleted znodes are recreated that can't be put back in place. It stands for
	// Path, and its parent must exist.
	Into string
}

// Plan is what an undo would do.
type Plan struct {
	Options      UndoOptions
	Ensemble     string
	To, Through  int64              // the plan accounts for the changes in (To, Through]
	Steps        []Step             // in the order in which they are applied
	Skipped      []Skip             // each before its children, and siblings by name
	Access       []AccessChange     // the steps that change who has access
	LostCounters []Counter          // in a plain undo, sequence counters that will be lower than they were
	Selected     int                // changes in the subtree since To; with a session, only its own
	Withheld     int                // changes whose paths the reader may not see, and that are not undone
	WithheldLost int                // those of them that the undo might be for: without Overwrite, only deletes
	Revive       change.ReviveState // ReviveNeedsLevel: applying raises the feature level. ReviveReady if plain or empty
	// Revived are znodes that were deleted before Options.To, if that is a time, and that an undo has recreated after it.
	// To finish that undo, the time is too late. With Options.Session or Options.Plain they are only candidates.
	Revived []string

	scaffolding map[string]bool // paths that are created only for the copies below them, and may exist
}

// Step is one write of a plan.
type Step struct {
	Action  change.Action
	Path    string
	Current *change.Node // nil for ActionCreate; may be nil for ActionSetSequence
	Target  *change.Node // nil for ActionDelete; Sequence is the counter to be restored
}

// Skip is a znode that a plan does not return to its earlier state, or not in every respect.
type Skip struct {
	Path   string
	Reason Reason
	Lost   bool   // the undo was meant to restore it; otherwise it is left alone by design
	Copy   string // where it is restored instead (UndoOptions.Into); "": nowhere
}

// Counter is the sequence counter of a znode.
type Counter struct {
	Path     string
	Sequence int32
	Collides bool // its lower value will give names that exist, so that sequential creates fail
}

// Reason is why a znode is skipped. Later versions may add reasons.
type Reason string

// The reasons. Explain describes them.
const (
	ReasonDiffers        Reason = "differs"
	ReasonCreated        Reason = "created"
	ReasonConsumed       Reason = "consumed"
	ReasonEphemeral      Reason = "ephemeral"
	ReasonHasChildren    Reason = "hasChildren"
	ReasonKind           Reason = "kind"
	ReasonParent         Reason = "parent"
	ReasonWithheld       Reason = "withheld"
	ReasonACLMasked      Reason = "aclMasked"
	ReasonAuthorWithheld Reason = "authorWithheld"
	ReasonExcluded       Reason = "excluded"
	ReasonOtherSession   Reason = "otherSession"
	ReasonRewritten      Reason = "rewritten"
	ReasonLater          Reason = "later"
	ReasonConflict       Reason = "conflict"
	ReasonReplaced       Reason = "replaced"
	ReasonExpired        Reason = "expired"
	ReasonNewer          Reason = "newer"
)

var explanations = map[Reason]string{
	ReasonDiffers:        "it exists with other data or another ACL; --overwrite reverts it",
	ReasonCreated:        "it was created since; --overwrite deletes it",
	ReasonConsumed:       "an earlier undo restored it and it was deleted again; --overwrite restores it once more",
	ReasonEphemeral:      "it is or was ephemeral; only its owner can create, change or delete it",
	ReasonHasChildren:    "it was created since, but has descendants that stay",
	ReasonKind:           "it was recreated as another type of node; to get the old type back, delete it and undo again",
	ReasonParent:         "its parent is not restored",
	ReasonWithheld:       "you may not read it; authenticate as a user with READ and ADMIN on it",
	ReasonACLMasked:      "you may not see the password hashes in its ACL; authenticate as a user with ADMIN on it",
	ReasonAuthorWithheld: "you may not see which session changed it; authenticate as a user with ADMIN on it, or omit --session",
	ReasonExcluded:       "its data was not recorded (--history-exclude); take it from a backup",
	ReasonOtherSession:   "the session changed it, but did not delete it; omit --session to restore it",
	ReasonRewritten:      "another session has written it since; to revert that too, use --overwrite without --session",
	ReasonLater:          "it changed after the plan was made (--through)",
	ReasonReplaced:       "it was deleted, and another znode has its path now",
	ReasonNewer:          "it was created after that point, and deleted with its parent; history -R prints a command that restores it",
	ReasonExpired:        "its TTL had run out",
	ReasonConflict:       "it was to be reverted, but changed after the plan was made; omit --through to plan again",
}

// Explain describes the reason and its remedy, if there is one, in the terms of the undo command.
func (r Reason) Explain() string { return cmp.Or(explanations[r], string(r)) }

// PlanUndo works out how to return a subtree to an earlier state. It changes nothing, and needs the history from o.To
// until now without a gap or a reset.
//
// The plan recreates deleted znodes, and missing ancestors of o.Path. Each keeps its ctime and its last version, which
// rises by one if the data is not the last. Sequence counters become at least the highest that the path ever had, also
// where a znode was deleted and created anew. Nothing else is done to existing znodes without o.Overwrite, and
// ephemeral nodes are never touched. A deleted znode whose path was taken is lost, unless the new one equals it or o.Into is set.
// Planning again after an interrupted Apply gives the remaining steps.
func (c *Client) PlanUndo(ctx context.Context, o UndoOptions) (*Plan, error) {
	if err := cmp.Or(zk.ValidatePath(o.Path), checkInto(o)); err != nil {
		return nil, err
	}
	to, err := c.Resolve(ctx, o.To)
	if err != nil {
		return nil, err
	}
	now, err := c.Now(ctx)
	if err != nil {
		return nil, err
	}
	if err := checkZxid(o.Through, now.Zxid); err != nil {
		return nil, err
	}
	if o.Through != 0 && o.Through < to {
		return nil, fmt.Errorf("the plan ends at zxid %#x, before it begins at %#x", o.Through, to)
	}
	p := &Plan{Options: o, Ensemble: now.Ensemble, To: to, Through: now.Zxid}
	t := &trails{options: o, byPath: make(map[string]*trail), held: c.newBudget(), lastACLs: map[*change.Node][]zk.ACL{}}
	if p.Withheld, err = c.scan(ctx, change.Filter{Path: o.Path, Scope: change.ScopeSubtree}, to, now.Zxid, t.follow); err != nil {
		return nil, err
	}
	if p.WithheldLost = p.Withheld; p.Withheld > 0 && !o.Overwrite {
		deletes := change.Filter{Path: o.Path, Scope: change.ScopeSubtree, Op: change.OpDelete}
		if p.WithheldLost, err = c.scan(ctx, deletes, to, now.Zxid, ignoreChange); err != nil {
			return nil, err
		}
	}
	p.Selected, p.Revived = t.selected, t.revived
	if err := c.followAncestors(ctx, p, t); err != nil {
		return nil, err
	}
	copies, err := c.newCopier(ctx, p, t)
	if err != nil {
		return nil, err
	}
	return c.finishPlan(ctx, p, t, copies)
}

// finishPlan turns the trails into steps, and asks whether the ensemble can apply them.
func (c *Client) finishPlan(ctx context.Context, p *Plan, t *trails, copies *copier) (*Plan, error) {
	fillPlan(p, t, copies)
	p.Access, p.Revive = t.accessChanges(p.Steps), change.ReviveReady
	if len(p.Steps) == 0 || p.Options.Plain {
		return p, nil
	}
	err := c.failover(ctx, func(s server) error {
		status, err := c.status(ctx, s)
		p.Revive = status.Revive
		return err
	})
	if err != nil {
		return nil, err
	}
	return p, nil
}

func ignoreChange(*change.Transaction, *change.Change) error { return nil }

// followAncestors adds the ancestors of the plan's path, for as long as the znode below has been deleted at some time.
// Otherwise the ancestor has existed all along.
func (c *Client) followAncestors(ctx context.Context, p *Plan, t *trails) error {
	for path := p.Options.Path; zk.Parent(path) != zk.Root && path != zk.Root; {
		if below := t.byPath[path]; below == nil || !below.deleted {
			return nil
		}
		path = zk.Parent(path)
		_, err := c.scan(ctx, change.Filter{Path: path, Scope: change.ScopeChildren}, p.To, p.Through,
			func(tx *change.Transaction, ch *change.Change) error {
				if ch.Path != path {
					t.followCounters(ch)
					return nil
				}
				return t.follow(tx, ch)
			})
		if err != nil {
			return fmt.Errorf("reading the history of the ancestor %s: %w", path, err)
		}
	}
	return nil
}
