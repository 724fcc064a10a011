package tree

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/cespare/xxhash/v2"

	"gopherwood/internal/platform/lists"
	"gopherwood/zk"
)

// A running ensemble takes over another state in steps of the log, so that all of it comes to the same one, whoever dies on the way:
//
//	KindStage, as often as needed     the bytes of a snapshot gather in the tree, beside the state, which goes on changing
//	KindRestore                       they become the state, in one command; or nothing happens
//	KindUnstage                       or they are thrown away
//
// Staged bytes are state like any other: they are in the digest and in snapshots. Those that nobody adds to are given up after stagedForMs.
//
// What clients were promised decides what of the present outlives a KindRestore:
//
//   - zxids do not fall: the restore takes one above both states', and setWatches takes every node for changed since (WatchState);
//   - a session of the new state stays if it is a live one that has the same ephemeral nodes in both, or none that lives now: its client may still be
//     there. Any other is ended, so whoever has lost an ephemeral node, a lock maybe, or has one again that it had given up, gets to know;
//   - /zookeeper/config keeps its data: who the members are is not for a snapshot to say;
//   - so do the level (level.go) and the pieces of writes that are under way (piece.go).

// staged are the bytes of a snapshot that gather. Chunks are never changed, so a View may show them.
type staged struct {
	id     uint64        // chosen by who sends them; not 0
	timeMs int64         // of the last chunk
	sum    xxhash.Digest // of the bytes so far, however they were cut
	size   int64
	chunks [][]byte
}

func newStaged(id uint64, timeMs int64) *staged {
	s := &staged{id: id, timeMs: timeMs}
	s.sum.Reset()
	return s
}

// digest is the term of the tree's digest. s may be nil.
func (s *staged) digest() uint64 {
	if s == nil {
		return 0
	}
	return uint64(digester(s.id ^ digestStaged).add(s.sum.Sum64()).add(uint64(s.size)).add(uint64(s.timeMs)))
}

func (s *staged) add(chunk []byte) {
	s.chunks = append(s.chunks, chunk)
	s.size += int64(len(chunk))
	_, _ = s.sum.Write(chunk) // never fails
}

// isAllOf reports whether these are the bytes that c names, and none is missing. s may be nil.
func (s *staged) isAllOf(c *Command) bool {
	return s != nil && s.id == c.Stage && uint64(s.size) == c.Offset
}

// reader reads the bytes from the first.
func (s *staged) reader() io.Reader {
	return io.MultiReader(lists.Map(s.chunks, func(c []byte) io.Reader { return bytes.NewReader(c) })...)
}

// stage adds a chunk. The first chunk of another snapshot takes the place of what was staged before: the one that comes last wins.
func (t *Tree) stage(x *txn, c *Command) {
	s := t.staged
	if s == nil || s.id != c.Stage {
		s = newStaged(c.Stage, 0)
	}
	if c.Stage == 0 || c.Offset != uint64(s.size) || len(c.Data) == 0 || int64(len(c.Data)) > MaxStagedBytes-s.size {
		x.r.Code = zk.ErrBadArguments
		return
	}
	s.add(bytes.Clone(c.Data))
	s.timeMs, t.staged = x.env.TimeMs, s
}

// forgetAbandoned gives up the staged bytes, and the pieces of local sessions, that nobody has added to for long: their
// sender is gone.
func (t *Tree) forgetAbandoned(nowMs int64) {
	if t.staged != nil && t.clock.age(t.staged.timeMs, nowMs) > stagedForMs {
		t.staged = nil
	}
	if len(t.gathering) > 0 {
		isOld := func(g *gathering) bool { return g.local && t.clock.age(g.timeMs, nowMs) > stagedForMs }
		t.gathering = slices.DeleteFunc(t.gathering, isOld)
	}
}

// restoreStaged makes what is staged the state, if it is complete and a snapshot. It takes a zxid. No watch is told: whoever has watches has to leave
// them again.
func (t *Tree) restoreStaged(x *txn, c *Command) {
	// A member that does not know the level could not read it.
	old := switchToStaged(t, x, c, func(old *Tree) bool { return t.level <= old.level })
	if old == nil {
		return
	}
	t.zxid = max(t.zxid, old.zxid)
	t.begin(x)
	t.replaced = t.zxid
	t.keepConfig(old)
	t.settleSessions(x, old)
	x.r.Events = x.r.Events[:0]
	t.options.Recorder.reset(old.zxid, t.zxid, x.env.TimeMs)
}

// switchToStaged loads the snapshot that c names, and returns the state before it. If that fails, or fits rejects the
// loaded tree, it returns nil, and the result has the code.
func switchToStaged(t *Tree, x *txn, c *Command, fits func(old *Tree) bool) *Tree {
	s := t.staged
	if !s.isAllOf(c) {
		x.r.Code = zk.ErrBadArguments
		return nil
	}
	t.staged = nil
	old := *t // to be read only, or put back: its pages count on the Tree that they are of
	if err := t.takeOver(s.reader()); err != nil || !fits(&old) {
		*t = old
		x.r.Code = zk.ErrMarshalling
		return nil
	}
	// What the snapshot had under way is void. The servers go on sending the pieces that old has.
	t.staged, t.gathering, t.level, t.clock = nil, old.gathering, old.level, clock{}
	return &old
}

// takeOver is Restore of a state that clients can live with.
func (t *Tree) takeOver(r io.Reader) error {
	if err := t.Restore(r); err != nil {
		return err
	}
	if t.zxid > maxRestoredZxid {
		return &CorruptError{Reason: fmt.Sprintf("its zxid %#x is out of range", t.zxid)}
	}
	for _, path := range []string{zookeeperPath, quotaPath, configPath} {
		id := t.find(path)
		if id == 0 {
			return &CorruptError{Reason: fmt.Sprintf("there is no %s in it", path)}
		}
		if t.nodes.at(id).kind() != persistent {
			return &CorruptError{Reason: path + " is not a persistent node"}
		}
	}
	return nil
}

// CheckSnapshot reads a snapshot to its end, as KindRestore will, and says whether that can succeed, and its last zxid. It takes the memory of the
// state while it runs.
func CheckSnapshot(o Options, r io.Reader) (zxid int64, err error) {
	t := &Tree{options: o}
	if err := t.takeOver(r); err != nil {
		return 0, err
	}
	return t.zxid, nil
}

// keepConfig gives /zookeeper/config the data that it has in old, with their version and time, and its ACL: who the members are, and who may say so, is not for a
// snapshot to say.
func (t *Tree) keepConfig(old *Tree) {
	id, was := t.find(configPath), old.nodes.at(old.find(configPath))
	t.importEdit(configPath, id, func(r *record) {
		putData(t, id, old.data(was))
		putACL(t, r, old.acls.at(was.acl).list)
		r.version, r.mzxid, r.mtime, r.aversion = was.version, was.mzxid, was.mtime, was.aversion
	})
}

// settleSessions decides about every session of the new state, and of old. The order is that of the ids.
func (t *Tree) settleSessions(x *txn, old *Tree) {
	for _, id := range t.sessions.ids() {
		slot := old.sessions.byID[id]
		if slot == 0 {
			continue
		}
		was := *old.sessions.at(slot)
		if s := t.sessions.at(t.sessions.byID[id]); s.passwd != was.passwd || !t.sameEphemerals(s, old, &was) {
			t.dropSession(x, id)
			continue
		}
		editSession(t, id, func(s *session) { s.owner, s.timeoutMs = was.owner, was.timeoutMs })
	}
	reportLost(t, x, old)
}

// reportLost makes the closed sessions of the result those that only old has, in the order of their ids.
func reportLost(t *Tree, x *txn, old *Tree) {
	x.r.Closed = x.r.Closed[:0]
	for _, id := range old.sessions.ids() {
		if t.sessions.byID[id] == 0 {
			t.forgetPieces(id)
			x.r.Closed = append(x.r.Closed, SessionInfo{ID: id, Owner: old.sessions.at(old.sessions.byID[id]).owner})
		}
	}
}

// ids is all sessions in order.
func (st *sessionTable) ids() []int64 { return slices.Sorted(maps.Keys(st.byID)) }

// sameEphemerals says whether a session's ephemeral nodes are those that it has in old: of the same paths, made by the same transactions.
func (t *Tree) sameEphemerals(s *session, old *Tree, was *session) bool {
	if s.nodes != was.nodes {
		return false
	}
	var path []byte
	for id := s.head; id != 0; id = t.nodes.at(id).child {
		path = t.appendPath(path[:0], id)
		other := old.find(alias(path))
		if other == 0 {
			return false
		}
		r := old.nodes.at(other)
		if r.kind() != ephemeral || r.owner != s.id || r.czxid != t.nodes.at(id).czxid {
			return false
		}
	}
	return true
}
