package clustercmd

import (
	"context"
	"errors"
	"fmt"

	"gopherwood/internal/platform/concurrent"
	"gopherwood/replica/admin"
)

// Members returns each member of a service once, also if --admin leaves it out. The error names those that were not
// reached.
func (c *Client) Members(ctx context.Context, s Service) (reached []*admin.Client, unreached error) {
	c.services = []Service{s}
	all, missing, unreached := c.askMembers(ctx)
	seen := map[uint16]bool{}
	for _, a := range all {
		if a.err != nil {
			unreached = errors.Join(unreached, fmt.Errorf("%s: %w", a.Addr, a.err))
		} else if !seen[a.Status.Server] {
			seen[a.Status.Server], reached = true, append(reached, a.Client)
		}
	}
	for _, m := range missing {
		unreached = errors.Join(unreached, fmt.Errorf("server %d was not reached: %s; add it to --admin", m.Server, m.Reason))
	}
	return reached, unreached
}

// AskAll calls ask for all members at the same time. It returns the answers in their order, and the errors of the rest.
func AskAll[T any](members []*admin.Client, ask func(m *admin.Client, answer *T) error) (all []T, failed error) {
	answers, errs := make([]T, len(members)), make([]error, len(members))
	concurrent.Each(len(members), len(members), func(i int) { errs[i] = ask(members[i], &answers[i]) })
	for i, err := range errs {
		if err == nil {
			all = append(all, answers[i])
		} else {
			failed = errors.Join(failed, fmt.Errorf("%s: %w", members[i].Addr, err))
		}
	}
	return all, failed
}
