package health

import (
	"fmt"

	"gopherwood/internal/cluster/doctor"
	"gopherwood/internal/coord/state/tree"
)

// shrinkListing is the remedy for every large listing.
const shrinkListing = "delete the children that are no longer needed, or spread them over several parents (gopherwood du, ls and " +
	"deleteall work at any size)"

// checkListings reports the znodes whose lists of children approach or exceed a limit. An empty path is one that the reader
// may not see.
func checkListings(r *doctor.Report, _ *doctor.Member, all []tree.Width) {
	for _, w := range all {
		node := "a znode that you are not authorized to see"
		if w.Path != "" {
			node = fmt.Sprintf("%q", w.Path)
		}
		what := fmt.Sprintf("the names of the %d children of %s take about %.1f MiB", w.Children, node, float64(w.Bytes)/(1<<20))
		raise := shrinkListing + "; or raise jute.maxbuffer in the clients that list it"
		switch {
		case w.Bytes > maxListing:
			r.Add("warning", 0, shrinkListing, "%s: above %d MiB, ZooKeeper's clients cannot list them", what, maxListing>>20)
		case w.Bytes > maxListing/2:
			r.Add("warning", 0, shrinkListing, "%s: at %d MiB, ZooKeeper's clients can no longer list them", what, maxListing>>20)
		case w.Bytes > maxJavaListing:
			r.Add("warning", 0, raise, "%s: above 1 MiB, Java clients with default settings cannot list them", what)
		default:
			r.Add("warning", 0, raise, "%s: at 1 MiB, Java clients with default settings can no longer list them", what)
		}
	}
}
