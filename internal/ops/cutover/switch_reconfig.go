package cutover

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"gopherwood/client"
	"gopherwood/internal/member"
	"gopherwood/internal/ops/adminserver"
	"gopherwood/zk"
)

// byReconfig has ZooKeeper hand over by a change of its own members.
func (c *switcher) byReconfig(ctx context.Context) (*adminserver.Migration, error) {
	s, err := c.Ensemble.Status(ctx)
	switch {
	case err != nil:
		return nil, err
	case s.State != "following" || !s.Leads:
		return nil, errNotFollowing(s)
	case !s.Follows || s.Differs != "":
		return nil, errNotReady(s)
	case s.Lines == "":
		return nil, errors.New("a server that is alone can't vote at ZooKeeper; switch with --by-stopping")
	}
	members, err := c.newMembers(ctx, s)
	if err != nil {
		return nil, err
	}
	fmt.Fprintf(c.Out, "ZooKeeper's members will be:\n%s", indent(members))
	if err := c.join(ctx); err != nil {
		return nil, errors.Join(err, c.leave(ctx))
	}
	if c.DryRun {
		fmt.Fprintln(c.Out, "all is ready; ZooKeeper was not changed (--dry-run)")
		return nil, c.leave(ctx)
	}
	return c.awaitOutcome(ctx, c.reconfigure(ctx, s.Servers, members))
}

// awaitOutcome waits until the ensemble leads, or the reconfig that ended with reply has certainly failed.
func (c *switcher) awaitOutcome(ctx context.Context, reply error) (*adminserver.Migration, error) {
	settled := time.Now() // a reconfig that has not arrived by then never will
	switch {
	case client.OutcomeUnknown(reply):
		settled = settled.Add(lostReplyWait)
		fmt.Fprintln(c.Out, "ZooKeeper has closed the connection, as it may when it hands over; looking whether its members have changed")
	case reply != nil:
		fmt.Fprintf(c.Out, "%v; looking whether ZooKeeper's members have changed\n", reply)
	}
	for {
		s, err := c.Ensemble.Status(ctx)
		switch {
		case err == nil && s.State == "leading":
			return s, nil
		case err == nil && reply != nil && s.State == "following" && s.Follows && !s.InDoubt && time.Now().After(settled):
			if c.leave(ctx) == nil { // it is refused if the reconfig has arrived meanwhile
				return nil, fmt.Errorf("%w: nothing has changed, so begin again", reply)
			}
		}
		if !sleep(ctx, pollInterval) {
			return nil, fmt.Errorf("this ensemble has not taken over in time; look at migrate status: %w", ctx.Err())
		}
	}
}

// newMembers are ZooKeeper's members after the change, with the client ports of the new servers.
func (c *switcher) newMembers(ctx context.Context, s *adminserver.Migration) (string, error) {
	lines, _ := member.ParseConfig(s.Lines)
	alive, err := c.Ensemble.Members()
	if err != nil {
		return "", err
	}
	for _, m := range alive {
		if o, err := m.Status(ctx); err == nil && o.Client != "" {
			if l := lines[o.Number]; l.ClientPort == 0 {
				l.SetClientAddr(o.Client)
				lines[o.Number] = l
			}
		}
	}
	return lines.String(), nil
}

// join waits until all new servers are ready to vote at ZooKeeper.
func (c *switcher) join(ctx context.Context) error {
	if _, err := c.Ensemble.Step(ctx, "/join", nil); err != nil {
		return err
	}
	for until := time.Now().Add(joinTimeout); ; {
		alive, err := c.Ensemble.Members()
		if err != nil {
			return err
		}
		ready := 0
		for _, m := range alive {
			if s, err := m.Status(ctx); err == nil && s.Votes {
				ready++
			}
		}
		if ready == len(alive) {
			fmt.Fprintf(c.Out, "%d servers here are ready to vote\n", ready)
			return nil
		}
		if time.Now().After(until) {
			return fmt.Errorf("only %d of %d servers here are ready to vote at ZooKeeper after %v; look at their logs", ready, len(alive), joinTimeout)
		}
		if !sleep(ctx, pollInterval) {
			return ctx.Err()
		}
	}
}

func (c *switcher) leave(ctx context.Context) error {
	_, err := c.Ensemble.Step(ctx, "/join", url.Values{"off": {"1"}})
	return err
}

// reconfigure asks the servers of one configuration to change to another.
func (c *switcher) reconfigure(ctx context.Context, from, to string) error {
	ctx, cancel := context.WithTimeout(ctx, reconfigTimeout)
	defer cancel()
	theirs, _ := member.ParseConfig(from)
	var addrs []string
	for _, id := range theirs.IDs() {
		if a := theirs[id].ClientAddr(); a != "" {
			addrs = append(addrs, a)
		}
	}
	err := c.ZooKeeper.Reconfig(ctx, addrs, strings.ReplaceAll(strings.TrimSpace(to), "\n", ","))
	switch {
	case errors.Is(err, zk.ErrReconfigDisabled):
		return fmt.Errorf("%w: set reconfigEnabled=true on each of ZooKeeper's servers, and restart them one by one; or switch with --by-stopping", err)
	case errors.Is(err, zk.ErrNoAuth):
		return fmt.Errorf("%w: whoever changes the members has to be allowed to write /zookeeper/config: give --zookeeper-auth, as digest:super:secret", err)
	}
	return err
}
