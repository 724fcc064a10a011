package console

import (
	"gopherwood/internal/ops/adminserver"
	"gopherwood/internal/state/tree"
)

// visibleListings are the largest listings, without the paths that the visitor may not see.
func visibleListings(c *Console, v *visit) []tree.Width {
	all := adminserver.WideListingsOf(c.Operator)
	c.Server.Read(func(t *tree.Tree) {
		for i := range all {
			if !v.allowed || !v.sees(t, all[i].Path) {
				all[i].Path = ""
			}
		}
	})
	return all
}
