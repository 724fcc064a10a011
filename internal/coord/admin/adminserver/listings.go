package adminserver

import (
	"slices"

	"gopherwood/internal/coord/admin/access"
	"gopherwood/internal/coord/state/tree"
)

// ListingsPath is where the admin port lists the znodes with the largest listings, as a JSON array of tree.Width.
const ListingsPath = "/listings"

// WideListingsOf returns the znodes whose listings approach or exceed clients' limits, largest first.
func WideListingsOf(o *Operator, shown access.Paths) []tree.Width {
	all := slices.Clone(o.listings.Widest(o.srv))
	o.srv.Read(func(t *tree.Tree) {
		for i := range all {
			all[i].Path = shown.Mask(t, all[i].Path)
		}
	})
	return all
}
