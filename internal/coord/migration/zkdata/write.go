package zkdata

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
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
	sum := adler32.New()
	out := bufio.NewWriterSize(io.MultiWriter(sum, w), bufferBytes) // its errors stick, so Flush returns them
	seal := func() {
		_ = out.Flush()
		_, _ = out.Write(wire.AppendString(wire.AppendInt64(nil, int64(sum.Sum32())), "/"))
	}
	header := wire.AppendInt32(wire.AppendInt32(nil, snapshotMagic), fileVersion)
	_, _ = out.Write(wire.AppendInt64(header, -1)) // the unused ID
	if err := WriteState(out, s.State); err != nil {
		return err
	}
	seal()
	if s.HasDigest {
		digest := wire.AppendInt32(wire.AppendInt64(nil, s.Zxid), digestVersion)
		_, _ = out.Write(wire.AppendInt64(digest, int64(s.Digest)))
		seal()
	}
	return out.Flush()
}

// WriteState writes what ReadState reads. state has the contract of Snapshot.State.
func WriteState(to io.Writer, state func(tree.ForeignSink) error) error {
	w := stateWriter{census: census{keys: map[string]int64{}}, out: bufio.NewWriterSize(to, bufferBytes)}
	if err := state(&w.census); err != nil {
		return err
	}
	_ = w.write(wire.AppendInt32(nil, int32(w.sessions))) // the next write returns the error
	if err := state(&w); err != nil {
		return err
	}
	if err := w.table(); err != nil { // if there was no znode
		return err
	}
	return cmp.Or(w.write(wire.AppendString(nil, "/")), w.out.Flush())
}

// census is the sink of the first pass: it counts sessions and collects ACL lists.
type census struct {
	sessions int
	lists    []byte           // encoded, each after its key
	keys     map[string]int64 // of the encoded lists
	scratch  []byte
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
	key = int64(len(c.keys) + 1)
	c.keys[string(c.scratch)] = key
	c.lists = append(wire.AppendInt64(c.lists, key), c.scratch...)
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
	return c.keys[string(c.scratch)], nil
}

// errChanged means that the caller's two passes differed.
var errChanged = errors.New("zkdata: the state changed while it was being written")

// stateWriter is the sink of the second pass.
type stateWriter struct {
	census // of the first pass; sessions counts those still to come
	out    *bufio.Writer
	tabled bool // the ACL lists are written
}

// write writes b, and keeps its array for the next record.
func (w *stateWriter) write(b []byte) error {
	w.scratch = b[:0]
	_, err := w.out.Write(b)
	return err
}

func (w *stateWriter) Session(id int64, timeoutMs int32) error {
	if w.sessions--; w.sessions < 0 {
		return errChanged
	}
	return w.write(wire.AppendInt32(wire.AppendInt64(w.scratch[:0], id), timeoutMs))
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
	return w.write(append(wire.AppendInt32(nil, int32(len(w.keys))), w.lists...))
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
	b := wire.AppendString(w.scratch[:0], path)
	b = wire.AppendBuffer(b, n.Data)
	b = wire.AppendInt64(b, key)
	return w.write(appendStat(b, &n.Stat))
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
