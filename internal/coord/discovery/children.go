package discovery

import (
	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

// childrenAtOnce is how many children are looked at while the tree can't change, a matter of a millisecond or two.
const childrenAtOnce = 10_000

// EachChild calls take with the names of a node's children, newest first. Others may write in between; a child that
// exists throughout is taken exactly once. A name lasts as long as the call.
func EachChild(src Source, path string, auth []zk.ID, take func(name []byte)) (code zk.Code) {
	for page := (tree.Page{More: true, Next: tree.FirstPage()}); page.More; {
		src.Read(func(t *tree.Tree) {
			q := tree.PageRequest{Path: path, Auth: auth, From: page.Next, Steps: childrenAtOnce}
			page, code = tree.ListingsOf(t).Page(q, func(c *tree.PageChild) bool {
				take(c.Name)
				return true
			})
		})
	}
	return code
}
