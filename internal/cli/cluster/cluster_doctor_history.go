package cluster

import (
	"context"
	"net/http"
	"time"

	"gopherwood/history/change"
	"gopherwood/internal/cli/cliutil"
	"gopherwood/internal/historywire"
)

// examineHistory asks each member how its history fares. Older releases and other services don't say.
func examineHistory(ctx context.Context, report *checkup) {
	ctx, cancel := context.WithTimeout(ctx, cliutil.WordTimeout)
	defer cancel()
	for _, a := range report.Asked {
		var s change.Status
		if a.err == nil && a.client.Ask(ctx, http.MethodGet, historywire.PathStatus, nil, &s) == nil {
			report.History(s, a.Status.Server, time.Now())
		}
	}
}
