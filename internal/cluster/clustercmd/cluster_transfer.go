package clustercmd

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"gopherwood/internal/platform/cliutil"
	numbers "gopherwood/internal/platform/member"
	"gopherwood/replica/admin"
)

// transferTo transfers leadership to a server, or to any if it is 0.
func (c *Client) transferTo(ctx context.Context, to uint16) (*admin.Status, error) {
	var leader *admin.Client
	s, err := OnLeader(ctx, c, func(ctx context.Context, cl *admin.Client) (*admin.Status, error) {
		if s, err := cl.Status(ctx); err == nil && s.Leads {
			if leader = cl; s.Server == to {
				return s, nil
			}
		}
		return cl.Transfer(ctx, to)
	})
	if leader == nil { // no transfer has begun
		return s, err
	}
	advice := "retry with a longer --timeout"
	if e, ok := errors.AsType[*admin.Error](err); ok && e.Text == context.DeadlineExceeded.Error() {
		advice = "retry; a longer --timeout does not help, because the leader stopped waiting first"
	} else if !errors.Is(err, context.DeadlineExceeded) {
		return s, err
	}
	what := "leadership transfer"
	if to != 0 {
		what += fmt.Sprintf(" to server %d", numbers.Number(to))
	}
	return nil, &cliutil.CodeError{Code: cliutil.ExitCode(err), Err: fmt.Errorf(
		`%s timed out%s; run "gopherwood cluster doctor" to find a slow disk or link, and %s`, what, measurements(ctx, leader, to), advice)}
}

// measurements returns, in parentheses, what the leader has measured of the server, or of all other voters if it is 0. It asks
// after ctx has expired, because a stalled sync shows only once it has lasted.
func measurements(ctx context.Context, leader *admin.Client, to uint16) string {
	ctx, stop := untilSignalOr(context.WithoutCancel(ctx), cliutil.WordTimeout)
	defer stop()
	s, err := leader.Status(ctx)
	if err != nil {
		return ""
	}
	var servers []string
	for _, m := range s.Members {
		if isTarget := m.Server == to || to == 0 && m.Kind == "voter" && m.Server != s.Server; !isTarget {
			continue
		}
		var known []string
		add := func(name string, seconds float64) {
			if d := time.Duration(seconds * float64(time.Second)).Round(time.Millisecond); d > 0 {
				known = append(known, fmt.Sprintf("%s %v", name, d))
			}
		}
		add("disk latency", m.DiskSeconds)
		add("round trip", m.RoundTripSeconds)
		if len(known) > 0 {
			servers = append(servers, fmt.Sprintf("server %d has %s", numbers.Number(m.Server), strings.Join(known, " and ")))
		}
	}
	if len(servers) == 0 {
		return ""
	}
	return " (" + strings.Join(servers, ", ") + ")"
}
