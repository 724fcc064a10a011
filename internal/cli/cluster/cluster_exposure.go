package cluster

import (
	"context"
	"net/http"

	"gopherwood/internal/cli/cliutil"
	"gopherwood/internal/ops/adminserver"
)

// examineExposure asks each member what its settings leave open. Older releases and other services don't say.
func examineExposure(ctx context.Context, report *checkup) {
	ctx, cancel := context.WithTimeout(ctx, cliutil.WordTimeout)
	defer cancel()
	var open []uint16
	for _, a := range report.Asked {
		var e adminserver.Exposure
		if a.err == nil && a.client.Ask(ctx, http.MethodGet, adminserver.ExposurePath, nil, &e) == nil && e.Export {
			open = append(open, a.Status.Server)
		}
	}
	if len(open) == len(report.Asked) {
		open = []uint16{0}
	}
	for _, server := range open {
		report.Exposure(adminserver.Exposure{Export: true}, server)
	}
}
