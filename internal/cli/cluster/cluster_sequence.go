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

// examineSequences checks the sequence counters of the leader, or else of the first member that reports them.
func examineSequences(ctx context.Context, report *checkup) {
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
		var all []tree.Sequence
		err := a.client.Ask(ctx, http.MethodGet, adminserver.SequencesPath, nil, &all)
		if e, ok := errors.AsType[*admin.Error](err); ok && e.Status == http.StatusNotFound {
			continue // an older release, or another service
		}
		if err != nil {
			report.Add("warning", 0, "try again", "%s does not report its sequence counters: %s", a.Addr, cliutil.Explain(err))
		}
		report.Sequences(all)
		return
	}
}
