package tree

// BeginHistory prepares a state from a backup or a survivor for a new ensemble, and returns how many sessions it ends.
//
// Clients may have seen writes that this state lacks, and nothing here can tell which clients. So every session ends,
// with its ephemeral nodes: expiry is the one signal after which all ZooKeeper clients rebuild their locks, watches and
// caches. Zxids continue above floor, which has to exceed any that the old ensemble gave out. /zookeeper/config is
// emptied for the new members.
func BeginHistory(t *Tree, floor int64) (sessions int) {
	t.Detach()
	t.staged = nil
	t.zxid = max(t.zxid, min(floor, maxRestoredZxid))
	var r Result
	for _, id := range t.sessions.ids() {
		r.reset(t.zxid)
		t.endSession(&txn{r: &r}, id)
		sessions++
	}
	t.Apply(Env{}, &Command{Kind: KindConfig, Ops: []Op{{Data: []byte{}}}}, &r)
	t.clock = clock{}       // an archive may have added changes
	if !t.FromZooKeeper() { // that mark keeps new sessions valid after a rollback to ZooKeeper
		t.replaced = t.zxid // for clients that carry their watches into a new session
	}
	return sessions
}
