package migrate

import (
	"cmp"
	"fmt"
	"path/filepath"
	"regexp"
	"strconv"

	"gopherwood/internal/coord/migration/zkdata"
	"gopherwood/internal/coord/state/leadership"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/vfs"
	"gopherwood/zk"
)

// Version is a ZooKeeper version, such as 3.9.5.
type Version struct{ minor, patch int }

var versionText = regexp.MustCompile(`^3\.([4-9]|[1-9]\d)(?:\.(\d{1,9}))?$`)

// ParseVersion reads "3.9.5" or "3.9", which stands for the last of that line.
func ParseVersion(s string) (v Version, err error) {
	match := versionText.FindStringSubmatch(s)
	if match == nil {
		return v, fmt.Errorf("%q is not a supported ZooKeeper version: specify 3.4 or later, such as 3.9.5", s)
	}
	v.minor, _ = strconv.Atoi(match[1]) // versionText has checked both
	v.patch, _ = strconv.Atoi(cmp.Or(match[2], strconv.Itoa(anyPatch)))
	return v, nil
}

// IsBefore reports whether v is older than o.
func (v Version) IsBefore(o Version) bool {
	return v.minor < o.minor || v.minor == o.minor && v.patch < o.patch
}

// anyPatch is the last release of a line.
const anyPatch = 1 << 30

// since reports whether v is that version or a later one.
func (v Version) since(minor, patch int) bool { return !v.IsBefore(Version{minor, patch}) }

// Exported is what Write has written.
type Exported struct {
	Zxid  int64    `json:"-"`
	Dirs  []string `json:"dirs"` // one for each server
	Nodes int      `json:"nodes"`
	Notes []string `json:"notes,omitempty"`
}

// Write exports t as data directories for a stock ZooKeeper of version v: out itself for a standalone server, else
// out/server.N for each member. noDigest omits the digest, which a 3.9 with digest.enabled=false can't read.
func Write(fsys vfs.FS, t *tree.Tree, v Version, out string, noDigest bool) (*Exported, error) {
	e := export{tree: t, version: v}
	if err := t.Foreign(&e); err != nil {
		return nil, err
	}
	s := zkdata.Snapshot{Zxid: t.LastZxid(), HasDigest: v.since(6, 0) && !noDigest, Digest: e.digest}
	s.State = func(sink tree.ForeignSink) error { return t.Foreign(&export{version: v, to: sink}) }
	done := &Exported{Zxid: s.Zxid, Nodes: e.nodes, Notes: e.notes()}
	servers := serversIn(t)
	if len(servers) < 2 {
		done.Dirs = []string{out}
		return done, zkdata.WriteDir(fsys, out, zkdata.Absent, &s)
	}
	for _, id := range servers {
		dir := filepath.Join(out, fmt.Sprintf("server.%d", id))
		if err := zkdata.WriteDir(fsys, dir, int64(id), &s); err != nil {
			return nil, err
		}
		done.Dirs = append(done.Dirs, dir)
		if id > maxServerID {
			done.Notes = append(done.Notes, fmt.Sprintf("server %d: ZooKeeper's server IDs end at %d; put a different ID in its myid and zoo.cfg", id, maxServerID))
		}
	}
	return done, nil
}

// serversIn returns the IDs of the ZooKeepers that a state was migrated from, or else of those in /zookeeper/config.
func serversIn(t *tree.Tree) []uint64 {
	data, _, _ := t.Get(leadership.ConfigPath, superuser)
	source, _ := t.Standby()
	following, _ := t.Following()
	lines, _ := member.ParseConfig(cmp.Or(source, following.Source, string(data)))
	return lines.IDs()
}

// export is a tree.ForeignSink that adapts nodes to what the version supports, and passes them on or counts them.
type export struct {
	tree    *tree.Tree
	version Version
	to      tree.ForeignSink // nil: it counts

	digest             uint64
	nodes, large, ttls int
	plain              int // containers and TTL nodes that become persistent
	lost               int // sessions whose clients can't reconnect
}

// Session implements tree.ForeignSink.
func (e *export) Session(id int64, timeoutMs int32) error {
	if e.to != nil {
		return e.to.Session(id, timeoutMs)
	}
	if !e.tree.HasForeignPassword(id) {
		e.lost++
	}
	return nil
}

// Node implements tree.ForeignSink.
func (e *export) Node(n *tree.Foreign) error {
	if n.Path == leadership.ConfigPath {
		if !e.version.since(5, 0) {
			return nil
		}
		n.Data = []byte{} // each server writes its own
		n.Stat = zk.Stat{Version: n.Stat.Version, Aversion: n.Stat.Aversion}
	}
	switch owner := tree.ForeignOwner(n.Stat.EphemeralOwner); {
	case owner.Container() && !e.version.since(5, 0), owner.TTL() != 0 && !e.version.since(5, 4):
		n.Stat.EphemeralOwner = 0
		e.plain++
	case owner.TTL() != 0:
		e.ttls++
	}
	if e.to != nil {
		return e.to.Node(n)
	}
	e.nodes++
	e.digest += tree.ForeignDigest(n)
	if len(n.Path)+len(n.Data) > defaultMaxBuffer {
		e.large++
	}
	return nil
}

// notes returns what the version does not support, and which settings it needs.
func (e *export) notes() (notes []string) {
	note := func(n int, format string, args ...any) {
		if n > 0 {
			notes = append(notes, fmt.Sprintf("%d ", n)+fmt.Sprintf(format, args...))
		}
	}
	note(e.plain, "container and TTL znodes become persistent znodes: this ZooKeeper version does not support them, so they are never deleted automatically")
	note(e.ttls, "znodes have a TTL: start each server with -Dzookeeper.extendedTypesEnabled=true (SERVER_JVMFLAGS), or "+
		"the leader deletes them as ephemeral nodes of a lost session while the followers keep them")
	note(e.large, "znodes are larger than 1 MiB: start servers and clients with a larger jute.maxbuffer")
	note(e.lost, "sessions have passwords that ZooKeeper rejects: their clients get new sessions, and their ephemeral znodes are deleted "+
		"when the old sessions expire. With serve --session-passwords=zookeeper, new sessions get compatible passwords")
	return notes
}
