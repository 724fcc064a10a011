package cluster

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	arkadmin "gopherwood/internal/ark/admin"
	"gopherwood/internal/ark/masters"
	"gopherwood/internal/cli/cliutil"
	"gopherwood/replica/admin"
)

// examineArk adds the findings of a file system to doctor's, if the members are its metadata servers.
func examineArk(ctx context.Context, report *checkup) {
	first, err := best(report.Asked)
	if err != nil { // no member answers, and the report says so
		return
	}
	for _, a := range append([]*answered{first}, report.Asked...) {
		if a.err != nil || a.Status.Machine != fmt.Sprintf("%T", (*masters.State)(nil)) {
			continue
		}
		var health arkadmin.Health
		err := a.client.Ask(ctx, http.MethodGet, arkadmin.HealthPath, nil, &health)
		if e, ok := errors.AsType[*admin.Error](err); ok && e.Status == http.StatusNotFound {
			continue // an older release
		}
		if err != nil {
			report.Add(arkadmin.Error, 0, "see gopherwood ark status", "%s does not report the state of the data: %s", a.Addr, cliutil.Explain(err))
		}
		for _, f := range health.Findings {
			report.Add(f.Level, 0, f.Do, "%s", f.What)
		}
		return
	}
}
