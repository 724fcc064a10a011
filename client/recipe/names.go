package recipe

import (
	"crypto/rand"
	"errors"
	"fmt"

	"gopherwood/internal/locknode"
)

// Names says how the nodes of a lock are called. Programs share a lock if they agree on that.
type Names int

const (
	// AnyNames are those of the nodes that are there; Curator's if there are none. If the first to come may be kazoo's,
	// or some wait for a lock with programs that use it, say so: kazoo takes no notice of other names.
	AnyNames Names = iota
	// CuratorNames are Apache Curator's, which go-zookeeper has, too.
	CuratorNames
	// KazooNames are kazoo's.
	KazooNames
)

// ErrMixed says that nodes of several libraries wait on one path: each takes no notice of the others', so two could hold it.
var ErrMixed = errors.New("recipe: the nodes that wait there have names of several libraries, which don't see each other: use one path for each, or names that all know (Names)")

// use is what a node is for.
type use int

const (
	useLock use = iota
	useRead
	useWrite
	useElection
	uses
)

// family is names of which a library sees all. A part stands before the number at a node's end; "": the family has no such use.
type family struct {
	names Names
	parts [uses]string
}

// families are in the order in which one is chosen for a path that has none.
var families = []family{
	{CuratorNames, [uses]string{useLock: "-lock-", useElection: "-latch-"}},
	{CuratorNames, [uses]string{useRead: "-__READ__", useWrite: "-__WRIT__", useLock: "-__WRIT__"}},
	{CuratorNames, [uses]string{useElection: "-lock-"}}, // LeaderSelector
	{KazooNames, [uses]string{useLock: "__lock__", useRead: "__rlock__", useWrite: "__lock__", useElection: "__lock__"}},
}

// waiters are those among a node's children. They have to see each other.
func waiters(children []string) (all []locknode.Waiter, err error) {
	for _, name := range children {
		if w, ok := locknode.Parse(name); ok {
			if len(all) > 0 && all[0].Group != w.Group {
				return nil, fmt.Errorf("%w: %q and %q", ErrMixed, all[0].Name, name)
			}
			all = append(all, w)
		}
	}
	return all, nil
}

// base is the beginning of a name for a new node, up to its number, and what in it is one's own. all are those that wait there.
func (n Names) base(u use, all []locknode.Waiter) (base, own string, err error) {
	var id [16]byte
	_, _ = rand.Read(id[:])                         // crypto/rand never returns an error
	id[6], id[8] = id[6]&0x0f|0x40, id[8]&0x3f|0x80 // a random UUID
	for _, f := range families {
		part := f.parts[u]
		if part == "" || n != AnyNames && n != f.names {
			continue
		}
		if len(all) > 0 {
			if w, _ := locknode.Parse(part + "0000000000"); w.Group != all[0].Group {
				continue
			}
		}
		if f.names == KazooNames {
			own = fmt.Sprintf("%x", id)
			return own + part, own, nil
		}
		own = fmt.Sprintf("%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:])
		return "_c_" + own + part, own, nil
	}
	return "", "", fmt.Errorf("%w: %q waits there", ErrMixed, all[0].Name)
}
