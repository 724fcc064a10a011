package discovery

import (
	"gopherwood/internal/state/tree"
	"gopherwood/zk"
)

const (
	// childrenAtOnce is how many children are looked at while the tree can't change, a matter of a millisecond or two.
	childrenAtOnce = 10_000
	// maxBeginnings is how often a look at all children begins anew because one was deleted. The last one goes through.
	maxBeginnings = 4
)

// EachChild calls take with the names of a node's children, newest first. Others may write in between. If the child at
// which it would go on is gone it begins anew, and calls begin each time. A name lasts as long as the call.
func EachChild(src Source, path string, auth []zk.ID, begin func(), take func(name []byte)) (code zk.Code) {
	for try := 1; ; try++ {
		begin()
		last, more := "", true
		for code = zk.OK; more && code == zk.OK; {
			more = false
			src.Read(func(t *tree.Tree) {
				n := 0
				_, code = t.ChildrenBehind(path, last, auth, func(name []byte) bool {
					take(name)
					if n++; n == childrenAtOnce && try < maxBeginnings {
						last, more = string(name), true
					}
					return !more
				})
			})
		}
		if code != zk.ErrNoNode || last == "" {
			return code
		}
	}
}
