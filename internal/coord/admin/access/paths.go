package access

import (
	"strings"

	"gopherwood/internal/coord/state"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

// Paths decides which paths a page or a four-letter word may show to one caller. The zero value shows only the root.
type Paths struct {
	All bool
	IDs []zk.ID // else those that a client with these identities could find
}

// ClientPaths returns the paths that the caller could find through the client port.
func ClientPaths(c *Caller, p *Policy) Paths {
	if Decide(c, Read, p) != nil {
		return Paths{}
	}
	return Paths{IDs: Identities(c, p)}
}

// StatusPaths is ClientPaths, except that a caller who could export the tree sees every path.
func StatusPaths(c *Caller, p *Policy) Paths {
	if Decide(c, Export, p) == nil {
		return Paths{All: true}
	}
	return ClientPaths(c, p)
}

// Shows reports whether the caller may list all znodes above a path, which need not exist.
func (p Paths) Shows(t *tree.Tree, path string) bool {
	_, found := p.closedAncestor(t, path)
	return !found
}

// Mask returns a path with one "*" in place of the elements that the caller may not see.
func (p Paths) Mask(t *tree.Tree, path string) string {
	if closed, found := p.closedAncestor(t, path); found {
		return zk.Join(closed, "*")
	}
	return path
}

// closedAncestor returns the first znode above a path that the caller may not list.
func (p Paths) closedAncestor(t *tree.Tree, path string) (ancestor string, found bool) {
	if p.All || len(path) <= 1 {
		return "", false
	}
	for ancestor = zk.Root; ; {
		acl, _, exists := tree.ACLOf(t, ancestor)
		if !exists {
			return "", false
		}
		if p.IDs == nil || !state.TreeOptions.Grants(acl, zk.PermRead, p.IDs) {
			return ancestor, true
		}
		next := strings.IndexByte(path[min(len(ancestor)+1, len(path)):], '/')
		if next < 0 {
			return "", false
		}
		ancestor = path[:len(ancestor)+1+next]
	}
}
