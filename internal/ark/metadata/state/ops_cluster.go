package state

import (
	"cmp"
	"slices"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// registerServer registers a storage server, and numbers its new disks.
func (t txn) registerServer(c *wire.Command) *wire.Result {
	disks, err := t.cluster.Join(*c.Server)
	return &wire.Result{Text: errorText(err), Disks: disks, FileSystem: t.cluster.ID}
}

// bootstrap gives a new file system its ID.
func (t txn) bootstrap(c *wire.Command) *wire.Result {
	if t.cluster.ID == 0 {
		t.cluster.ID = c.ID
		t.cluster.Rev++
	}
	return &wire.Result{}
}

func (t txn) addTables(c *wire.Command) *wire.Result {
	if len(t.cluster.Chains) != c.Count { // a retry of a command that has been applied
		return &wire.Result{}
	}
	var err error
	for i := 0; i < len(c.Tables) && err == nil; i++ {
		if c.Count == 0 {
			err = t.cluster.Bootstrap(c.Tables[i])
		} else {
			err = t.cluster.Extend(c.Tables[i], t.minVersion(t.logged()), c.All)
		}
	}
	return &wire.Result{Text: errorText(err)}
}

func (t txn) stripe(c *wire.Command) *wire.Result {
	var err error
	switch striped := t.cluster.Striped(); {
	case len(t.cluster.Chains) != c.Count: // a retry of a command that has been applied
	case striped && len(c.Tables) == 1:
		err = t.cluster.ExtendStriped(c.Tables[0], t.minVersion(t.logged()), c.All)
	case !striped:
		t.cluster.Stripe()
	}
	return &wire.Result{Text: errorText(err)}
}

func (t txn) updateChains(c *wire.Command) *wire.Result {
	if t.cluster.UpdateChains(c.Next, t.minVersion(t.logged())) &&
		slices.ContainsFunc(c.Next, func(c topology.Chain) bool { return !c.Writable() }) {
		t.unwritableAt = time.Now()
	}
	return &wire.Result{}
}

func (t txn) configure(c *wire.Command) *wire.Result {
	t.cluster.Apply(c.Edit)
	return &wire.Result{}
}

// reserveTime raises the bound on the cluster time that the leader may hand out.
func (t txn) reserveTime(c *wire.Command) *wire.Result {
	t.reservedUntil = max(t.reservedUntil, c.Until)
	t.delegations().Expire(t.now)
	t.nameLeases().Expire(t.now)
	t.lineage.MaxLeadMs = max(t.lineage.MaxLeadMs, t.reservedUntil/1000-t.now)
	return &wire.Result{}
}

func (t txn) extendLeases(c *wire.Command) *wire.Result {
	t.extraLeaseMs = c.Until
	return &wire.Result{}
}

// upgrade raises the feature level.
func (t txn) upgrade(c *wire.Command) *wire.Result {
	t.raiseLevel(c)
	if len(t.cluster.Tables) == 0 {
		t.cluster.Policy.TrashMs = c.Until
		t.cluster.Policy.Roles = t.cluster.Policy.Roles || c.Replace
	}
	t.cluster.Rev++
	t.lineage.Ensemble = cmp.Or(t.lineage.Ensemble, c.ID)
	return &wire.Result{}
}

func (t txn) raiseLevel(c *wire.Command) {
	if c.Mode != 0 && t.cluster.Level < topology.LevelLeases && c.Level >= topology.LevelLeases {
		if root, _ := t.names.Stat(namespace.Root); root.IsInitialRoot() {
			_, _ = t.names.Set(t.now, namespace.Root, func(a *namespace.Attr) { a.Mode = c.Mode }) // it always exists
		}
	}
	t.cluster.Level = max(t.cluster.Level, c.Level)
	t.publishRestores()
	if t.recordsDirNames() {
		t.dirNames().Begin()
		t.dirNames().Step(nameBatch)
	}
}
