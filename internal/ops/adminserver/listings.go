package adminserver

import (
	"net/http"

	"gopherwood/internal/state/tree"
)

// ListingsPath is where the admin port lists the znodes with the largest listings, as a JSON array of tree.Width.
const ListingsPath = "/listings"

// WideListingsOf returns the znodes whose listings approach or exceed clients' limits, largest first.
func WideListingsOf(o *Operator) []tree.Width { return o.listings.Widest(o.srv) }

func listingsHandler(o *Operator) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { answerJSON(w, http.StatusOK, WideListingsOf(o)) }
}
