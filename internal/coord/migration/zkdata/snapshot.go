package zkdata

import (
	"bufio"
	"encoding/binary"
	"hash/adler32"
	"io"
	"unsafe"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

// The header of a snapshot and of a log: magic, version, and an unused ID.
const (
	snapshotMagic = 0x5a4b534e // "ZKSN"
	logMagic      = 0x5a4b4c47 // "ZKLG"
	fileVersion   = 2
	headerSize    = 4 + 4 + 8
)

// The sizes of a snapshot's records.
const (
	statSize   = 60 // a znode's, without the derived fields
	sealSize   = 8 + 4 + 1
	digestSize = 8 + 4 + 8
	zxidSize   = 8
)

// openACLKey stands for world:anyone with all permissions, which is in no table.
const openACLKey = -1

// digestVersion is the version of the digest that 3.6 to 3.9 compute.
const digestVersion = 2

// SnapshotEnd is the trailer that ZooKeeper writes after the state, depending on its version.
type SnapshotEnd struct {
	HasDigest bool // from 3.6 on
	// DigestZxid is the transaction after which the tree had the digest. It is later than the one in the file's name
	// if more came while the snapshot was being written.
	DigestZxid int64
	Digest     uint64 // as in tree.Txn
	LastZxid   int64  // from 3.9 on: the last transaction when the snapshot ended; 0: not recorded
}

// ReadSnapshot reads a snapshot file, compressed or not, into s. The name is for errors, which are *CorruptErrors if
// the file is at fault. After an error, discard what s has received: the checksum comes last.
func ReadSnapshot(r io.Reader, name string, s tree.ForeignSink) (SnapshotEnd, error) {
	var end SnapshotEnd
	plain, err := decompressed(bufio.NewReaderSize(r, bufferBytes))
	in := &input{r: plain, name: name, sum: adler32.New()}
	if err != nil {
		return end, in.failed(err, "its header")
	}
	if err := in.header(snapshotMagic, "snapshot"); err != nil {
		return end, err
	}
	if err := in.state(s); err != nil {
		return end, err
	}
	if err := in.seal(); err != nil {
		return end, err
	}
	return end, in.end(&end)
}

// ReadState reads sessions, ACL lists and nodes up to the closing "/" into s: the part of a snapshot between its header
// and its first seal, which is also what a leader sends after SNAP. What follows can then be read from r.
func ReadState(r *bufio.Reader, s tree.ForeignSink) error {
	return (&input{r: r, exact: true}).state(s)
}

// header reads the first bytes of a file.
func (in *input) header(magic uint32, kind string) error {
	if err := in.need(headerSize); err != nil {
		return in.failed(err, "its header")
	}
	if got := uint32(in.peekInt32(0)); got != magic {
		return in.corrupt("it begins with %08x, which is not the magic number of a ZooKeeper %s", got, kind)
	}
	if v := in.peekInt32(4); v != fileVersion {
		return in.corrupt("it has format version %d, ZooKeeper 3.4 to 3.9 write %d", v, fileVersion)
	}
	in.take(headerSize)
	return nil
}

// state reads what ReadState does.
func (in *input) state(s tree.ForeignSink) error {
	if err := in.sessions(s); err != nil {
		return err
	}
	acls, err := in.acls()
	if err != nil {
		return err
	}
	var n tree.Foreign
	for {
		if more, err := in.node(&n, acls); !more || err != nil {
			return err
		}
		if err := s.Node(&n); err != nil {
			return err
		}
	}
}

func (in *input) sessions(s tree.ForeignSink) error {
	for n := in.int32(); n > 0; n-- {
		id, timeoutMs := in.int64(), in.int32()
		if in.err != nil {
			break
		}
		if err := s.Session(id, timeoutMs); err != nil {
			return err
		}
	}
	if in.err != nil {
		return in.failed(in.err, "the sessions")
	}
	return nil
}

// acls reads the lists that nodes refer to, by their keys.
func (in *input) acls() (map[int64][]zk.ACL, error) {
	lists := map[int64][]zk.ACL{}
	for n := in.int32(); n > 0 && in.err == nil; n-- {
		key, list := in.int64(), []zk.ACL{}
		for entries := in.int32(); entries > 0 && in.err == nil; entries-- {
			list = append(list, zk.ACL{Perms: zk.Perms(in.int32()), ID: zk.ID{Scheme: in.string(), ID: in.string()}})
		}
		lists[key] = list
	}
	if in.err != nil {
		return nil, in.failed(in.err, "the ACL lists")
	}
	lists[openACLKey] = zk.OpenACL()
	return lists, nil
}

// string reads a string that stays valid; "" for null.
func (in *input) string() string {
	n := in.int32()
	if n > MaxRecordBytes {
		in.err = in.corrupt("a string of %d bytes", n)
	}
	return string(in.field(max(int(n), 0)))
}

// node reads the next node into n; false at the "/" after the last one.
//
//	string path │ buffer data │ long ACL │ stat
func (in *input) node(n *tree.Foreign, acls map[int64][]zk.ACL) (more bool, err error) {
	const what = "the nodes"
	if err := in.need(4 + 1); err != nil { // the closing "/" is as long
		return false, in.failed(err, what)
	}
	path := in.peekInt32(0)
	if path == 1 && in.window[in.at+4] == '/' {
		in.take(4 + 1)
		return false, nil
	}
	if path < 0 || path > MaxRecordBytes {
		return false, in.corrupt("a path of %d bytes", path)
	}
	if err := in.need(4 + path + 4); err != nil {
		return false, in.failed(err, what)
	}
	data := in.peekInt32(4 + path)
	if data < -1 || data > MaxRecordBytes {
		return false, in.corrupt("a znode with %d bytes of data", data)
	}
	if err := in.need(4 + path + 4 + max(data, 0) + 8 + statSize); err != nil {
		return false, in.failed(err, what)
	}
	n.Path = unsafe.String(unsafe.SliceData(in.take(4 + path)[4:]), path)
	n.Data = in.take(4 + max(data, 0))[4:]
	if data == -1 {
		n.Data = nil
	}
	b := in.take(8 + statSize)
	n.ACL = acls[int64(binary.BigEndian.Uint64(b))]
	decodeStat(&n.Stat, b[8:])
	return true, nil
}

// decodeStat reads a znode's metadata as a snapshot has it.
func decodeStat(s *zk.Stat, b []byte) {
	_ = b[statSize-1]
	s.Czxid = int64(binary.BigEndian.Uint64(b[0:]))
	s.Mzxid = int64(binary.BigEndian.Uint64(b[8:]))
	s.Ctime = int64(binary.BigEndian.Uint64(b[16:]))
	s.Mtime = int64(binary.BigEndian.Uint64(b[24:]))
	s.Version = int32(binary.BigEndian.Uint32(b[32:]))
	s.Cversion = int32(binary.BigEndian.Uint32(b[36:]))
	s.Aversion = int32(binary.BigEndian.Uint32(b[40:]))
	s.EphemeralOwner = int64(binary.BigEndian.Uint64(b[44:]))
	s.Pzxid = int64(binary.BigEndian.Uint64(b[52:]))
}

// seal verifies the checksum of everything before it, and the "/" after that.
func (in *input) seal() error {
	in.addSum()
	want := uint64(in.sum.Sum32())
	if err := in.need(sealSize); err != nil {
		return in.failed(err, "a checksum")
	}
	b := in.window[in.at:]
	if got := binary.BigEndian.Uint64(b); got != want {
		return in.corrupt("its checksum is %x and should be %x: the preceding data is corrupt",
			got, want)
	}
	if in.peekInt32(8) != 1 || b[12] != '/' {
		return in.corrupt("a checksum without its end mark")
	}
	in.take(sealSize)
	return nil
}

// end reads the trailer: nothing, a digest, the last zxid, or both. Its size tells which.
func (in *input) end(e *SnapshotEnd) error {
	const digest, last = digestSize + sealSize, zxidSize + sealSize
	err := in.need(digest + last + 1)
	if err != nil && err != io.EOF {
		return in.failed(err, "its end")
	}
	left := len(in.window) - in.at
	if left != 0 && left != digest && left != last && left != digest+last {
		return in.corrupt("after the nodes, %d bytes remain instead of %d, %d or %d", left, last, digest, digest+last)
	}
	if left >= digest {
		b := in.take(digestSize)
		e.DigestZxid, e.Digest = int64(binary.BigEndian.Uint64(b)), binary.BigEndian.Uint64(b[12:])
		e.HasDigest = e.DigestZxid > 0 && binary.BigEndian.Uint32(b[8:]) == digestVersion
		if err := in.seal(); err != nil {
			return err
		}
	}
	if left == last || left == digest+last {
		e.LastZxid = int64(binary.BigEndian.Uint64(in.take(zxidSize)))
		return in.seal()
	}
	return nil
}
