package arkfs

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"testing/synctest"

	"gopherwood/internal/ark/common/database"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/vfs/vfstest"
	"gopherwood/internal/sim/bubble"
)

// databaseSettings decide how much the embedded databases are used. Zero is the product's default.
type databaseSettings struct {
	cacheBytes        int64
	cachedRows        int
	namespaceLogBytes int64 // between checkpoints; at this load a sixteenth of it is enough
	tableLogBytes     int64 // likewise
}

func drawDatabaseSettings(rng *rand.Rand) databaseSettings {
	s := databaseSettings{
		cacheBytes:        bubble.Pick(rng, []int64{1, 1, database.MinCacheBytes}),
		namespaceLogBytes: bubble.Pick(rng, []int64{16 << 10, 64 << 10, 64 << 10, 128 << 10, 128 << 10, 0}),
		tableLogBytes:     bubble.Pick(rng, []int64{16 << 10, 64 << 10, 64 << 10, 256 << 10, 0}),
	}
	if rng.IntN(4) > 0 {
		s.cachedRows = 1 + rng.IntN(maxCachedRows)
	}
	return s
}

// The kinds of databases, as they are counted.
const (
	namespaceKind  = "namespace"
	chunkTableKind = "chunk table"
)

func (d *disk) hasMetadata() bool { return d.dir == stateDir }

func (d *disk) databaseKind() string {
	if d.hasMetadata() {
		return namespaceKind
	}
	return chunkTableKind
}

func (d *disk) databaseDir() string {
	if d.hasMetadata() {
		return path.Join(d.dir, "master", database.DirName)
	}
	return path.Join(d.dir, "table", database.DirName)
}

// databaseFiles returns the matching files of the disk's database, oldest first.
func (d *disk) databaseFiles(matches func(name string) bool) []string {
	return slices.DeleteFunc(bubble.FilesIn(d.mem, d.databaseDir(), ""), func(name string) bool { return !matches(name) })
}

func isTable(name string) bool    { return strings.HasSuffix(name, ".sst") }
func isManifest(name string) bool { return strings.HasPrefix(path.Base(name), "MANIFEST-") }

func anyDamaged(disks []*disk) bool {
	return slices.ContainsFunc(disks, func(d *disk) bool { return d.damaged.Load() })
}

// damage is a way to tamper with a database. do returns the table that the scrub has to find, if there is one; a restart
// finds any other damage.
type damage struct {
	name      string
	whileDown bool // otherwise the server may be running
	do        func(op *operator, d *disk, old *vfstest.Mem) (table string)
}

var damageTable = []damage{
	{"bit flip in a table", false, func(op *operator, d *disk, _ *vfstest.Mem) string {
		return op.flipIn(d, shuffled(op.Rand, d.databaseFiles(isTable)))
	}},
	{"bit flip in the manifest", false, func(op *operator, d *disk, _ *vfstest.Mem) string {
		op.flipIn(d, d.databaseFiles(isManifest))
		return ""
	}},
	{"deleted table", false, func(op *operator, d *disk, _ *vfstest.Mem) string {
		if tables := d.databaseFiles(isTable); len(tables) > 0 {
			op.Must(removeAll(d.mem, bubble.Pick(op.Rand, tables)), "delete a table")
		}
		return ""
	}},
	{"deleted directory", false, func(op *operator, d *disk, _ *vfstest.Mem) string {
		op.deleteDatabase(d)
		return ""
	}},
	{"stale directory", true, func(op *operator, d *disk, old *vfstest.Mem) string {
		op.deleteDatabase(d)
		op.Must(d.mem.MkdirAll(d.databaseDir()), "create the database directory")
		for _, name := range bubble.FilesIn(old, d.databaseDir(), "") {
			data, err := vfs.ReadFile(old, name, diskBytes)
			op.Must(err, "read the old database")
			op.Must(vfs.WriteFile(d.mem, name, data), "copy the old database")
		}
		return ""
	}},
}

// flipIn inverts a bit in the last of the files, and returns its name; "" if there is nothing to invert.
func (op *operator) flipIn(d *disk, files []string) string {
	for _, name := range slices.Backward(files) {
		if size, _ := d.mem.Stat(name); size > 0 {
			off := op.Rand.Int64N(size)
			op.Trace.Printf("flip a bit of %s at offset %d of %d", name, off, size)
			op.Must(d.mem.FlipBit(name, off, op.Rand.UintN(8)), "flip a bit")
			return name
		}
	}
	return ""
}

func (op *operator) deleteDatabase(d *disk) {
	if _, err := d.mem.List(d.databaseDir()); err == nil {
		op.Must(removeAll(d.mem, d.databaseDir()), "delete the database")
	}
}

// damageNamespace damages the database of a metadata server. A new member needs both others.
func damageNamespace(op *operator) {
	if slices.ContainsFunc(op.metadataHosts(), func(h *host) bool { return h.away }) {
		return
	}
	h := bubble.Pick(op.Rand, op.metadataHosts())
	h.mayRejoin = true
	op.damage(h, h.state)
}

func damageChunkTable(op *operator) {
	op.auditor.excuse(1)
	op.damage(op.anyDisk())
}

// damage tampers with a database, and returns when no damage is left that could add to the next fault.
func (op *operator) damage(h *host, d *disk) {
	how, old := bubble.Pick(op.Rand, damageTable), d.image()
	op.writeNewFile()
	op.Pause(maxPause)
	var table string
	var contents []byte
	tamper := func() {
		synctest.Wait()
		op.Count("fault: "+d.databaseKind()+": "+how.name, "server ", h.id, ", ", d.dir)
		d.damaged.Store(true)
		table = how.do(op, d, old)
		contents, _ = vfs.ReadFile(d.mem, table, diskBytes) // there may be none
	}
	running := !how.whileDown && op.OneIn(2)
	if running {
		tamper()
	} else {
		op.whileDown(h, tamper)
	}
	op.Pause(maxPause)
	if running && table == "" {
		op.Pause(maxPause)
		op.crash(h)
	}
	op.faults.suspend() // each restart postpones the scrub
	op.start(op.hosts...)
	resume := op.pauseClients() // which saves CPU time
	op.until("the corrupt table is gone", func() error {
		if now, err := vfs.ReadFile(d.mem, table, diskBytes); err == nil && bytes.Equal(now, contents) {
			return fmt.Errorf("%s is still in use", table)
		}
		return nil
	})
	resume()
	op.awaitServing()
	op.verifyVoters()
	d.damaged.Store(false)
}

// verifyVoters waits until the metadata servers vote, and verifies that none has become a new member without a reason.
func (op *operator) verifyVoters() {
	for _, h := range op.metadataHosts() {
		if h.away {
			continue
		}
		var id uint64
		op.until("all metadata servers vote", func() (err error) {
			id, err = h.voterID()
			return err
		})
		if h.raftID != 0 && id != h.raftID {
			if op.Count("check: rejoined metadata server", h.id); !h.mayRejoin {
				op.Fatalf("metadata server %d has rejoined as a new member, which no fault explains", h.id)
			}
		}
		h.raftID, h.mayRejoin = id, false
	}
}

// voterID returns the Raft ID of the host's metadata server, if that is a voter and has a leader.
func (h *host) voterID() (uint64, error) {
	srv := h.server()
	if srv == nil {
		return 0, fmt.Errorf("server %d has not started", h.id)
	}
	s := srv.Master().Replica().Status()
	votes := slices.ContainsFunc(s.Members, func(m replica.MemberStatus) bool { return m.RaftID == s.RaftID && !m.Learner })
	if !votes || s.Joint || s.Restoring || s.Leadership.Leader == 0 {
		return 0, fmt.Errorf("server %d has the status %+v", h.id, s)
	}
	return uint64(s.RaftID), nil
}
