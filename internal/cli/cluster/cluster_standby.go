package cluster

import (
	"context"
	"errors"
	"net/http"

	"gopherwood/internal/cli/cliutil"
	"gopherwood/replica/admin"
)

// examineStandby looks at the ZooKeepers that follow over the members that have answered.
func (c *Client) examineStandby(ctx context.Context, report *checkup) {
	from, err := best(report.Asked)
	if err != nil { // nobody answers, and report says so
		return
	}
	m := MigrationClient{*c}
	s, err := m.AskShortly(ctx, from.client)
	if e, ok := errors.AsType[*admin.Error](err); ok && e.Status == http.StatusNotFound {
		return // another service than this one, which has no such thing
	}
	if err != nil {
		report.Add("warning", 0, "try again", "%s does not report its ZooKeeper standby: %s", from.Addr, cliutil.Explain(err))
		return
	}
	var others []*admin.Client
	for _, a := range report.Asked {
		if a == from || a.err != nil {
			continue
		}
		others = append(others, a.client)
		if o, err := m.AskShortly(ctx, a.client); err == nil && s.Blocked == "" { // else it is the same cause
			report.Blocked(o, a.Status.Server)
		}
	}
	if s.MayFollow {
		m.addStandby(ctx, s, others)
	}
	ProbeUnwatched(ctx, s)
	report.Standby(s)
}
