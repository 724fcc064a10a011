package migrate

import (
	"errors"
	"fmt"
	"math"
	"os"
	"strings"

	"gopherwood/internal/coord/migration/zkdata"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

// Config configures Read.
type Config struct {
	Tree tree.Options
	// AnyDigest accepts data that does not match ZooKeeper's digests.
	AnyDigest bool
	// NoLog accepts a snapshot without a log as the complete state.
	NoLog bool
	// AllowMinority accepts directories that fail CheckMajority.
	AllowMinority bool
	// Progress is called periodically with the number of znodes and transactions read so far.
	Progress func(file string, znodes, transactions int)
}

// everything is a zxid above all others.
const everything = math.MaxInt64

// reading is a state that is being read from one directory.
type reading struct {
	cfg    *Config
	src    *Source
	tree   *tree.Tree
	im     *tree.Importer
	file   string
	nodes  int
	txns   int
	notes  []string
	end    zkdata.SnapshotEnd
	log    zkdata.LogEnd
	last   int64  // transaction in the tree
	voters int    // that /zookeeper/config names
	digest uint64 // of the tree; it remains after that is dropped
}

// errEnough ends the reading of a log.
var errEnough = errors.New("enough")

// load builds a tree from src, up to a zxid.
func load(src *Source, cfg *Config, upTo int64) (*reading, error) {
	r := &reading{cfg: cfg, src: src, tree: tree.New(cfg.Tree)}
	if len(src.Files.Logs) == 0 && !cfg.NoLog {
		return nil, fmt.Errorf("%s has snapshots and no log, and a fuzzy snapshot is inconsistent without its log: if zoo.cfg has a dataLogDir, specify "+
			"the zoo.cfg instead of the directory; if there is no log, as in the output of \"migrate export\", add --no-log", src.Name)
	}
	if next := src.Files.NextConfig; next != "" {
		r.note("a reconfig was in progress and did not complete: %s", next)
	}
	zxid, err := r.snapshot(upTo)
	r.last = zxid
	if err != nil {
		return nil, err
	}
	if err := r.checkDigestAt(zxid); err != nil {
		return nil, err
	}
	r.log, err = zkdata.ReadLogs(src.Files.Logs, zxid, func(x *tree.Txn) error {
		if x.Zxid > upTo {
			return errEnough
		}
		if err := r.im.Apply(x); err != nil {
			return fmt.Errorf("%s: %w", src.Name, explainDigest(err))
		}
		r.last = x.Zxid
		r.txns++
		r.progress()
		return r.checkDigestAt(x.Zxid)
	})
	if err != nil && err != errEnough {
		return nil, err
	}
	if max(r.end.DigestZxid, r.end.LastZxid) > r.last {
		return nil, fmt.Errorf("%s: the snapshot was still being written at transaction 0x%x, and the log ends at 0x%x: copy the directory "+
			"again, its snapshots before its logs", src.Name, max(r.end.DigestZxid, r.end.LastZxid), r.last)
	}
	r.noteEnd()
	r.voters = VotersIn(r.tree)
	if err := r.im.Finish(); err != nil {
		return nil, fmt.Errorf("%s: %w", src.Name, explainDigest(err))
	}
	if n := r.im.Strangers(); n > 0 {
		r.note("%d sessions own ephemeral nodes but are not in the session table; they expire after startup, as they would in ZooKeeper", n)
	}
	r.digest = r.tree.Digest()
	return r, nil
}

func (r *reading) note(format string, args ...any) {
	r.notes = append(r.notes, strings.ReplaceAll(fmt.Sprintf(format, args...), "zkdata: ", ""))
}

// noteEnd adds a note if the log's end is torn or truncated.
func (r *reading) noteEnd() {
	switch {
	case r.log.Torn > 0:
		r.note("the last transaction in %s is incomplete and is skipped: it was never acknowledged to a client", r.log.File)
	case r.log.Abrupt:
		r.note("%s ends without ZooKeeper's preallocated padding: if it was truncated, its last transactions are missing", r.log.File)
	}
}

// explainDigest adds what to do about a wrong digest.
func explainDigest(err error) error {
	if _, ok := errors.AsType[*tree.DigestError](err); ok {
		return fmt.Errorf("%w: this server's data is corrupt, or one of its files is from another server. Use another "+
			"member's directory, or add --any-digest to accept the data as it is, as ZooKeeper does", err)
	}
	return err
}

// progress calls Config.Progress when that is due.
func (r *reading) progress() {
	if (r.nodes+r.txns)%progressEvery == 0 && r.cfg.Progress != nil {
		r.cfg.Progress(r.file, r.nodes, r.txns)
	}
}

// checkDigestAt verifies the snapshot's digest once replay reaches its zxid, which may be after that in the file name.
func (r *reading) checkDigestAt(zxid int64) error {
	if !r.end.HasDigest || r.end.DigestZxid != zxid {
		return nil
	}
	if err := r.im.Compare(r.end.Digest); err != nil {
		return fmt.Errorf("%s: %w", r.src.Name, explainDigest(err))
	}
	return nil
}

// snapshot reads the newest intact snapshot, and returns its zxid. If there is none, the logs must begin with the very
// first transaction.
func (r *reading) snapshot(upTo int64) (zxid int64, err error) {
	var first error
	for _, f := range r.src.Files.Snapshots {
		if f.Zxid > upTo {
			continue
		}
		err := r.readSnapshot(f)
		if err == nil && max(r.end.DigestZxid, r.end.LastZxid, r.im.Newest()) > upTo {
			continue // it reflects transactions after upTo
		}
		if err == nil {
			return f.Zxid, nil
		}
		if _, damaged := errors.AsType[*zkdata.CorruptError](err); !damaged {
			return 0, err
		}
		first = errors.Join(first, err)
		r.note("%v; used the previous snapshot and the log after it", err)
	}
	if logs := r.src.Files.Logs; len(logs) == 0 || logs[0].Zxid > 1 && logs[0].Zxid != 1<<32+1 {
		if first == nil {
			first = fmt.Errorf("%s: no snapshot is old enough, and the first transactions are missing from the log", r.src.Name)
		}
		return 0, first
	}
	r.end = zkdata.SnapshotEnd{}
	r.im = r.tree.Import(0)
	r.im.AnyDigest = r.cfg.AnyDigest
	return 0, addSystemNodes(r.im)
}

// addSystemNodes adds the nodes that a new ZooKeeper has.
func addSystemNodes(im *tree.Importer) error {
	for _, path := range []string{"/zookeeper", "/zookeeper/quota"} {
		if err := im.Node(&tree.Foreign{Path: path, Data: []byte{}, ACL: zk.OpenACL()}); err != nil {
			return err
		}
	}
	return nil
}

// readSnapshot reads one snapshot.
func (r *reading) readSnapshot(f zkdata.File) error {
	file, err := os.Open(f.Path)
	if err != nil {
		return fmt.Errorf("cannot read ZooKeeper's snapshot: %w", err)
	}
	defer file.Close()
	r.file, r.nodes = f.Path, 0
	r.im = r.tree.Import(f.Zxid)
	r.im.AnyDigest = r.cfg.AnyDigest
	r.end, err = zkdata.ReadSnapshot(file, f.Path, r)
	return err
}

// Session implements tree.ForeignSink.
func (r *reading) Session(id int64, timeoutMs int32) error {
	if err := r.im.Session(id, timeoutMs); err != nil {
		return fmt.Errorf("%s has %w", r.file, err)
	}
	return nil
}

// Node implements tree.ForeignSink.
func (r *reading) Node(n *tree.Foreign) error {
	r.nodes++
	r.progress()
	if err := r.im.Node(n); err != nil {
		return fmt.Errorf("%s has %w", r.file, err)
	}
	return nil
}
