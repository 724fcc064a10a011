package migrate

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"gopherwood/internal/coord/state/leadership"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/errclass"
	"gopherwood/internal/platform/lists"
	"gopherwood/internal/platform/member"
	"gopherwood/zk"
)

// superuser may read everything.
var superuser = []zk.ID{{Scheme: tree.SchemeSuper}}

// Read builds a tree from the directories of one or more members of a ZooKeeper ensemble.
func Read(sources []*Source, cfg Config) (*tree.Tree, *Summary, error) {
	m := members{cfg: &cfg}
	var failed error
	for _, src := range sources {
		r, err := load(src, &cfg, everything)
		if err != nil {
			failed = errors.Join(failed, err)
			m.notes = append(m.notes, strings.ReplaceAll(fmt.Sprintf("%v. It was skipped", err), "zkdata: ", ""))
			continue
		}
		if len(m.all) > 0 { // only the first keeps its tree
			r.drop()
		}
		m.all = append(m.all, r)
	}
	if len(m.all) == 0 || len(sources) == 1 && failed != nil {
		return nil, nil, failed
	}
	best := m.all[0]
	if len(sources) > 1 {
		var err error
		if best, err = m.agree(len(sources)); err != nil {
			return nil, nil, err
		}
	}
	if err := CheckMajority(len(m.all), max(best.src.Voters, best.voters)); err != nil {
		if !cfg.AllowMinority {
			return nil, nil, err
		}
		m.notes = append(m.notes, err.Error())
	}
	return best.tree, summarize(best, m.notes), nil
}

// CheckMajority refuses the directories of too few voters. Only a majority is certain to have each acknowledged write.
func CheckMajority(directories, voters int) error {
	if 2*directories >= voters { // half of them overlap with every majority
		return nil
	}
	return errclass.Refused.New(fmt.Sprintf("the data of only %d of %d voters may lack acknowledged writes; "+
		"give the directories of at least %d, or add --allow-data-loss", directories, voters, (voters+1)/2))
}

// members are the directories of one ensemble. Only one has its tree in memory at a time, as long as they don't differ.
type members struct {
	cfg   *Config
	all   []*reading
	notes []string
}

func (r *reading) drop() { r.tree, r.im = nil, nil }

// ensureLoaded makes sure that c has its tree, up to a transaction.
func (m *members) ensureLoaded(c *reading, upTo int64) error {
	if c.tree != nil && c.last <= upTo {
		return nil
	}
	r, err := load(c.src, m.cfg, upTo)
	if err != nil {
		return err
	}
	*c = *r
	return nil
}

// agree finds the state that a majority has. given is how many directories there were, readable or not.
func (m *members) agree(given int) (*reading, error) {
	upTo := m.confirmed(given)
	groups := map[uint64][]*reading{}
	for _, c := range m.all {
		switch {
		case c.last < upTo:
			m.note(c, "was behind: it ends at transaction 0x%x, and the last one used is 0x%x", c.last, upTo)
			c.drop()
			continue
		case c.last > upTo:
			m.note(c, "has transactions up to 0x%x that did not reach a quorum: they were never acknowledged to a client, and are skipped", c.last)
			if err := m.ensureLoaded(c, upTo); err != nil {
				return nil, err
			}
		}
		groups[c.digest] = append(groups[c.digest], c)
		if len(groups) == 1 && len(groups[c.digest]) > 1 {
			c.drop()
		}
	}
	var most []*reading
	for _, c := range m.all { // in order, so that the first of equally large groups wins
		if g := groups[c.digest]; c.last >= upTo && len(g) > len(most) {
			most = g
		}
	}
	best := most[0]
	if err := m.ensureLoaded(best, upTo); err != nil {
		return nil, err
	}
	times := maps.Collect(timesIn(best.tree))
	for _, c := range m.all {
		if c.last == upTo && c.digest == best.digest {
			continue
		}
		if err := m.ensureLoaded(c, upTo); err != nil {
			return nil, err
		}
		for zxid, ms := range timesIn(c.tree) {
			if was, ok := times[zxid]; ok && was != ms {
				return nil, fmt.Errorf("%s and %s belong to different ensembles: their transactions 0x%x differ. "+
					"Specify directories of one ensemble only", best.src.Name, c.src.Name, zxid)
			}
		}
		if c.last < upTo {
			c.drop()
			continue
		}
		m.note(c, "has different data from %s after the same transactions, at %s", best.src.Name, differences(best.tree, c.tree))
		c.drop()
	}
	return best, nil
}

func (m *members) note(c *reading, format string, args ...any) {
	m.notes = append(m.notes, c.src.Name+" "+fmt.Sprintf(format, args...))
}

// confirmed returns the last transaction that a majority of the ensemble may have. A write was acknowledged once a
// majority had it on disk, so each acknowledged write is in at least needed of these directories.
func (m *members) confirmed(given int) int64 {
	voters := given | 1 // if the number of voters is unknown, assume an odd one
	for _, c := range m.all {
		if n := max(c.src.Voters, c.voters); n >= given {
			voters = n
		}
	}
	last := lists.Map(m.all, func(c *reading) int64 { return c.last })
	slices.Sort(last)
	slices.Reverse(last)
	needed := max(1, voters/2+1-(voters-len(m.all)))
	return last[needed-1]
}

// VotersIn returns how many voters /zookeeper/config lists; 0 before ZooKeeper 3.5.
func VotersIn(t *tree.Tree) int {
	data, _, _ := t.Get(leadership.ConfigPath, superuser)
	lines, _ := member.ParseConfig(string(data))
	return len(lines.Voters())
}

// differences names nodes that differ.
func differences(a, b *tree.Tree) string {
	var paths []string
	n := 0
	note := func(path string) {
		n++
		if len(paths) < maxDifferences {
			paths = append(paths, strings.Clone(path))
		}
	}
	eachNode(a, func(node *tree.Foreign) {
		if !isSameIn(b, node) {
			note(cmp.Or(node.Path, zk.Root))
		}
	})
	eachNode(b, func(node *tree.Foreign) {
		path := cmp.Or(node.Path, zk.Root)
		if _, _, code := a.Get(path, superuser); code != zk.OK {
			note(path)
		}
	})
	if n == 0 {
		return "its sessions"
	}
	text := fmt.Sprintf("%q", paths)
	if n > len(paths) {
		text += fmt.Sprintf(" and %d more znodes", n-len(paths))
	}
	return text
}

// isSameIn reports whether a tree has a node with the same data, ACL and Stat.
func isSameIn(t *tree.Tree, n *tree.Foreign) bool {
	path := cmp.Or(n.Path, zk.Root)
	data, stat, code := t.Get(path, superuser)
	acl, _, _ := t.ACL(path, superuser)
	mine := n.Stat
	mine.Cversion, mine.EphemeralOwner = stat.Cversion, stat.EphemeralOwner
	sameData := bytes.Equal(n.Data, data) && (n.Data == nil) == (data == nil)
	return code == zk.OK && mine == stat && sameData && slices.Equal(acl, n.ACL)
}

// timesIn yields the zxid and the timestamp of the creation and the last change of each znode. Within one ensemble, a
// zxid has one timestamp. Nodes that no transaction created have zxid 0.
func timesIn(t *tree.Tree) iter.Seq2[int64, int64] {
	type stamp struct{ zxid, ms int64 }
	return func(yield func(zxid, ms int64) bool) {
		more := true
		eachNode(t, func(n *tree.Foreign) {
			for _, at := range [...]stamp{{n.Stat.Czxid, n.Stat.Ctime}, {n.Stat.Mzxid, n.Stat.Mtime}} {
				if more && at.zxid != 0 && n.Path != leadership.ConfigPath && n.Path != zk.Root {
					more = yield(at.zxid, at.ms)
				}
			}
		})
	}
}

// eachNode calls see for each znode of a tree. The sink has no errors.
func eachNode(t *tree.Tree, see func(*tree.Foreign)) { _ = t.Foreign(tree.NodeSink(see)) }
