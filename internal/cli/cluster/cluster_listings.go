package cluster

import (
	"context"
	"errors"
	"net/http"

	"gopherwood/internal/cli/cliutil"
	"gopherwood/internal/ops/adminserver"
	"gopherwood/internal/state/tree"
	"gopherwood/replica/admin"
)

// examineListings checks the largest listings of the leader, or else of the first member that reports them.
func examineListings(ctx context.Context, report *checkup) {
	var all []tree.Width
	askOne(ctx, report, adminserver.ListingsPath, "its largest listings", &all)
	report.Listings(all)
}

// askOne reads a route of the leader, or else of the first member that has it, into answer. A failure is a finding.
func askOne(ctx context.Context, report *checkup, route, what string, answer any) {
	first, err := best(report.Asked)
	if err != nil { // no member answers, and the report says so
		return
	}
	ctx, cancel := context.WithTimeout(ctx, cliutil.WordTimeout)
	defer cancel()
	for _, a := range append([]*answered{first}, report.Asked...) {
		if a.err != nil {
			continue
		}
		err := a.client.Ask(ctx, http.MethodGet, route, nil, answer)
		if e, ok := errors.AsType[*admin.Error](err); ok && e.Status == http.StatusNotFound {
			continue // an older release, or another service
		}
		if err != nil {
			report.Add("warning", 0, "try again", "%s does not report %s: %s", a.Addr, what, cliutil.Explain(err))
		}
		return
	}
}
