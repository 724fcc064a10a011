package zkdata

import (
	"errors"
	"fmt"
	"hash"
	"hash/adler32"
	"io"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// A Snapshot is a state that is to be written.
type Snapshot struct {
	Zxid int64 // of the last transaction in it

	// State feeds s as ReadSnapshot feeds a sink, in the same order. It is called twice, and must produce the same both
	// times: the number of sessions and all ACL lists precede the first znode. A nil ACL is an error.
	//
	// No znode may belong to a session that is missing: a leader deletes it when it starts, and its followers don't.
	// docs/format/zookeeper-files.md says for which servers znodes with a TTL and containers are such.
	State func(s tree.ForeignSink) error

	// HasDigest is set if Digest is the state's, as in tree.Txn. ZooKeeper 3.6 and later compare the tree with it, and
	// log a mismatch; earlier versions ignore it. All read a snapshot without one. A 3.9 that was started with
	// zookeeper.digest.enabled=false can read no other.
	HasDigest bool
	Digest    uint64
}

// WriteSnapshot writes a snapshot file that ZooKeeper 3.4 to 3.9 start from. It needs memory for one znode and for the
// ACL lists that differ.
func WriteSnapshot(w io.Writer, s *Snapshot) error {
	out := output{w: w, sum: adler32.New()}
	out.b = wire.AppendInt32(out.b, snapshotMagic)
	out.b = wire.AppendInt32(out.b, fileVersion)
	out.b = wire.AppendInt64(out.b, -1) // the unused ID
	if err := out.state(s.State); err != nil {
		return err
	}
	out.seal()
	if s.HasDigest {
		out.b = wire.AppendInt64(out.b, s.Zxid)
		out.b = wire.AppendInt32(out.b, digestVersion)
		out.b = wire.AppendInt64(out.b, int64(s.Digest))
		out.seal()
	}
	return out.flush()
}

// WriteState writes what ReadState reads. state has the contract of Snapshot.State.
func WriteState(w io.Writer, state func(tree.ForeignSink) error) error {
	out := output{w: w}
	if err := out.state(state); err != nil {
		return err
	}
	return out.flush()
}

// output buffers writes. After an error it writes no more.
type output struct {
	w   io.Writer
	b   []byte      // not written yet
	sum hash.Hash32 // Adler-32 of all that was written; nil: not wanted
	err error
}

// flush writes the buffer.
func (o *output) flush() error {
	if o.err == nil {
		if o.sum != nil {
			_, _ = o.sum.Write(o.b)
		}
		_, o.err = o.w.Write(o.b)
	}
	o.b = o.b[:0]
	return o.err
}

// flushFull flushes the buffer if it is full.
func (o *output) flushFull() error {
	if len(o.b) < bufferBytes {
		return o.err
	}
	return o.flush()
}

// end appends the "/" that ends the nodes, and each checksum.
func (o *output) end() { o.b = wire.AppendString(o.b, "/") }

// seal appends the checksum of everything before it.
func (o *output) seal() {
	_ = o.flush() // the next flush returns the error
	o.b = wire.AppendInt64(o.b, int64(o.sum.Sum32()))
	o.end()
}

// state writes what WriteState does.
func (o *output) state(state func(tree.ForeignSink) error) error {
	var c census
	if err := state(&c); err != nil {
		return err
	}
	o.b = wire.AppendInt32(o.b, int32(c.sessions))
	w := stateWriter{out: o, census: c}
	if err := state(&w); err != nil {
		return err
	}
	if err := w.table(); err != nil { // if there was no znode
		return err
	}
	o.end()
	return o.err
}

// census is the sink of the first pass: it counts sessions and collects ACL lists.
type census struct {
	sessions int
	lists    []string         // each encoded; the key of lists[i] is i+1
	keys     map[string]int64 // of lists

	// The last list and its key are cached, because neighbors mostly share them.
	last    []byte
	lastKey int64
	scratch []byte
}

func (c *census) Session(int64, int32) error {
	c.sessions++
	return nil
}

func (c *census) Node(n *tree.Foreign) error {
	key, err := c.key(n)
	if err != nil || key != 0 {
		return err
	}
	if c.keys == nil {
		c.keys = map[string]int64{}
	}
	list := string(c.scratch)
	c.lists = append(c.lists, list)
	c.lastKey = int64(len(c.lists))
	c.keys[list] = c.lastKey
	return nil
}

// openACL is the list that openACLKey stands for.
var openACL = zk.OpenACL()[0]

// key returns the key of the node's ACL list, or 0 if it has none yet: then scratch has the list.
func (c *census) key(n *tree.Foreign) (int64, error) {
	if n.ACL == nil {
		return 0, fmt.Errorf("zkdata: the znode %q has no ACL list", n.Path)
	}
	if len(n.ACL) == 1 && n.ACL[0] == openACL {
		return openACLKey, nil
	}
	c.scratch = wire.AppendACLs(c.scratch[:0], n.ACL)
	if string(c.scratch) != string(c.last) {
		c.last, c.lastKey = append(c.last[:0], c.scratch...), c.keys[string(c.scratch)]
	}
	return c.lastKey, nil
}

// errChanged means that the caller's two passes differed.
var errChanged = errors.New("zkdata: the state changed while it was being written")

// stateWriter is the sink of the second pass.
type stateWriter struct {
	census // of the first pass; sessions counts those still to come
	out    *output
	tabled bool // the ACL lists are written
}

func (w *stateWriter) Session(id int64, timeoutMs int32) error {
	if w.sessions--; w.sessions < 0 {
		return errChanged
	}
	w.out.b = wire.AppendInt64(w.out.b, id)
	w.out.b = wire.AppendInt32(w.out.b, timeoutMs)
	return w.out.flushFull()
}

// table writes the ACL lists, which come between the sessions and the nodes.
func (w *stateWriter) table() error {
	if w.tabled {
		return nil
	}
	if w.sessions != 0 {
		return errChanged
	}
	w.tabled = true
	w.out.b = wire.AppendInt32(w.out.b, int32(len(w.lists)))
	for i, list := range w.lists {
		w.out.b = wire.AppendInt64(w.out.b, int64(i+1))
		w.out.b = append(w.out.b, list...)
		if err := w.out.flushFull(); err != nil {
			return err
		}
	}
	return nil
}

func (w *stateWriter) Node(n *tree.Foreign) error {
	if err := w.table(); err != nil {
		return err
	}
	key, err := w.key(n)
	if err != nil {
		return err
	}
	if key == 0 {
		return errChanged
	}
	path := n.Path
	if path == "/" { // which would be the end
		path = ""
	}
	b := wire.AppendString(w.out.b, path)
	b = wire.AppendBuffer(b, n.Data)
	b = wire.AppendInt64(b, key)
	w.out.b = appendStat(b, &n.Stat)
	return w.out.flushFull()
}

// appendStat appends what decodeStat reads.
func appendStat(b []byte, s *zk.Stat) []byte {
	b = wire.AppendInt64(b, s.Czxid)
	b = wire.AppendInt64(b, s.Mzxid)
	b = wire.AppendInt64(b, s.Ctime)
	b = wire.AppendInt64(b, s.Mtime)
	b = wire.AppendInt32(b, s.Version)
	b = wire.AppendInt32(b, s.Cversion)
	b = wire.AppendInt32(b, s.Aversion)
	b = wire.AppendInt64(b, s.EphemeralOwner)
	return wire.AppendInt64(b, s.Pzxid)
}
