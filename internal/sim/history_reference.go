package sim

import (
	"fmt"
	"reflect"
	"slices"
	"sort"

	"gopherwood/history/change"
	"gopherwood/internal/coord/history/changelog"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

// reference is the history that every journal must agree with: the records of the chronicle's tree, which never crashes.
// It does not trust the recorder. The records must match the tree's watch events, and replaying them on a map must give
// what reads of the tree return.
type reference struct {
	sim      *world
	recorder tree.Recorder
	txns     []change.Transaction
	zxids    []int64         // after each number of commands
	stamps   map[int64]int64 // by zxid, also of those that have changed no znode
	nodes    map[string]change.Node
}

// unrecorded is the node whose data changes without a zxid.
const unrecorded = "/zookeeper/config"

var eventOps = map[zk.EventType]change.Op{
	zk.EventNodeCreated: change.OpCreate, zk.EventNodeDeleted: change.OpDelete, zk.EventNodeDataChanged: change.OpSetData,
}

// begin notes the nodes of an empty tree.
func (r *reference) begin(s *world, t *tree.Tree) {
	r.sim, r.zxids, r.nodes = s, []int64{0}, map[string]change.Node{}
	r.stamps = map[int64]int64{}
	for _, path := range []string{"/", "/zookeeper", "/zookeeper/quota"} {
		data, stat, _ := t.Get(path, superAuth)
		r.nodes[path] = change.Node{Data: slices.Clone(data), Stat: stat}
	}
}

func (r *reference) lastZxid() int64 { return r.zxids[len(r.zxids)-1] }

// take checks and keeps the records of one command, which may have changed the touched paths.
func (r *reference) take(t *tree.Tree, res *tree.Result, touched []string) {
	type effect struct {
		zxid int64
		op   change.Op
		path string
	}
	var recorded, fired []effect
	for records := r.recorder.Take().Records; len(records) > 0; {
		record, rest, err := changelog.Next(records)
		var txn change.Transaction
		if err == nil {
			txn, err = record.Decode(nil)
		}
		if err != nil || txn.Zxid <= r.lastZxid() || txn.Zxid > t.LastZxid() {
			r.sim.Fail("history: the command after zxid %x is recorded with zxid %x: %v", r.lastZxid(), txn.Zxid, err)
		}
		for i := range txn.Changes {
			c := &txn.Changes[i]
			r.replay(txn.Zxid, c)
			if touched = append(touched, c.Path); c.Op <= change.OpSetData {
				recorded = append(recorded, effect{txn.Zxid, c.Op, c.Path})
			}
		}
		r.txns, records = append(r.txns, txn), rest
	}
	for _, e := range res.Events {
		if op := eventOps[e.Type]; op != 0 && e.Path != unrecorded {
			fired = append(fired, effect{e.Zxid, op, e.Path})
		}
	}
	if !slices.Equal(recorded, fired) {
		r.sim.Fail("history: the changes %v are recorded, but the events are %v", recorded, fired)
	}
	for _, path := range touched {
		data, stat, code := t.Get(path, superAuth)
		if n, ok := r.nodes[path]; path != unrecorded && (ok != (code == zk.OK) || ok && !sameImage(&n, &change.Node{Data: data, Stat: stat})) {
			r.sim.Fail("history: at zxid %x the records make %s %+v, but it is %+v (%v)", t.LastZxid(), path, n.Stat, stat, code)
		}
	}
	r.zxids = append(r.zxids, t.LastZxid())
}

func (r *reference) replay(zxid int64, c *change.Change) {
	if n, ok := r.nodes[c.Path]; ok != (c.Before != nil) || ok && !sameImage(&n, c.Before) {
		r.sim.Fail("history: before zxid %x, %s is recorded as %+v, but it was %+v", zxid, c.Path, c.Before, n)
	}
	if delete(r.nodes, c.Path); c.After != nil {
		r.nodes[c.Path] = *c.After
	}
	if c.Parent == nil {
		return
	}
	parent := r.nodes[zk.Parent(c.Path)]
	if parent.Counters() != c.Parent.Before {
		r.sim.Fail("history: before zxid %x, the parent of %s is recorded with %+v, but it had %+v", zxid, c.Path, c.Parent.Before, parent.Counters())
	}
	parent.SetCounters(c.Parent.After)
	r.nodes[zk.Parent(c.Path)] = parent
}

func sameImage(a, b *change.Node) bool {
	return a.Stat == b.Stat && string(a.Data) == string(b.Data) && (a.Data == nil) == (b.Data == nil)
}

// first is the index of the first transaction after a zxid.
func (r *reference) first(after int64) int {
	return sort.Search(len(r.txns), func(i int) bool { return r.txns[i].Zxid > after })
}

// compare returns an error unless the page has each selected change in its range once, in order.
func (r *reference) compare(p *change.Page, f change.Filter) error {
	if p.Through < p.After || p.Through > max(p.After, r.lastZxid()) {
		return fmt.Errorf("it ends at zxid %x", p.Through)
	}
	got := p.Transactions
	for _, want := range r.txns[r.first(p.After):r.first(p.Through)] {
		want.Changes = slices.DeleteFunc(slices.Clone(want.Changes), func(c change.Change) bool { return !f.Matches(c.Op, c.Path) })
		switch {
		case len(want.Changes) == 0:
			continue
		case len(got) == 0 || got[0].Zxid > want.Zxid:
			return fmt.Errorf("it skips zxid %x", want.Zxid)
		case !reflect.DeepEqual(got[0], want):
			return fmt.Errorf("it has %+v instead of %+v", got[0], want)
		}
		got = got[1:]
	}
	if len(got) > 0 {
		return fmt.Errorf("it has the surplus transaction %+v", got[0])
	}
	return nil
}
