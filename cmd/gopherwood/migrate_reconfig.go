package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/client"
	hosts "gopherwood/internal/member" // member is a type here
	"gopherwood/internal/ops/adminserver"
	"gopherwood/zk"
)

const (
	// joinTimeout is how long the servers here may take to be ready to vote at ZooKeeper.
	joinTimeout = 30 * time.Second
	// reconfigTimeout is how long ZooKeeper may take for a change of its members.
	reconfigTimeout = 30 * time.Second
	// unclear is how long a request whose answer was lost may still be on its way to ZooKeeper's leader. If the servers here stopped
	// voting before it gets there, nobody could decide there.
	unclear = 10 * time.Second
)

// byReconfig has ZooKeeper hand over by a change of its own members.
func (f *switchFlags) byReconfig(ctx context.Context, cmd *cobra.Command) error {
	out := cmd.OutOrStdout()
	s, err := f.status(ctx)
	switch {
	case err != nil:
		return err
	case s.State != "following" || !s.Leads:
		return fmt.Errorf("this ensemble follows no ZooKeeper: %s", s.Next())
	case !s.Follows || s.Differs != "":
		return fmt.Errorf("this ensemble is not ready to take over (%s); look at migrate status", orDash(s.Problem))
	case s.Lines == "":
		return errors.New("a server that is alone can't vote at ZooKeeper; switch with --by-stopping")
	}
	if s.Lines, err = f.newMembers(ctx, s); err != nil {
		return err
	}
	fmt.Fprintf(out, "ZooKeeper's members will be:\n%s", indent(s.Lines))
	if err := f.join(ctx, out); err != nil {
		return errors.Join(err, f.leave(ctx))
	}
	if f.dryRun {
		fmt.Fprintln(out, "all is ready; ZooKeeper was not changed (--dry-run)")
		return f.leave(ctx)
	}
	asked := f.reconfigure(ctx, s)
	calm := time.Now() // from when on what is not there will not come
	switch {
	case client.OutcomeUnknown(asked):
		calm = calm.Add(unclear)
		fmt.Fprintln(out, "ZooKeeper has closed the connection, as it may when it hands over; looking whether its members have changed")
	case asked != nil:
		fmt.Fprintf(out, "%v; looking whether ZooKeeper's members have changed\n", asked)
	}
	for {
		s, err := f.status(ctx)
		switch {
		case err == nil && s.State == "leading":
			return f.emit(cmd, s, func(w io.Writer) error { return writeMigration(w, s) })
		case err == nil && asked != nil && s.State == "following" && s.Follows && !s.InDoubt && time.Now().After(calm):
			if f.leave(ctx) == nil { // else it shows only now
				return fmt.Errorf("%w: nothing has changed, so begin again", asked)
			}
		}
		if !waitFor(ctx, switchLook) {
			return fmt.Errorf("this ensemble has not taken over in time; look at migrate status: %w", ctx.Err())
		}
	}
}

// newMembers are ZooKeeper's members after the change, with the ports on which clients reach the servers here.
func (f *switchFlags) newMembers(ctx context.Context, s *adminserver.Migration) (string, error) {
	lines, _ := hosts.ParseConfig(s.Lines)
	alive, err := f.alive(ctx)
	if err != nil {
		return "", err
	}
	for _, cl := range alive {
		if o, err := f.askShortly(ctx, cl); err == nil && o.Client != "" {
			if l := lines[o.Number]; l.ClientPort == 0 {
				l.SetClientAddr(o.Client)
				lines[o.Number] = l
			}
		}
	}
	return lines.String(), nil
}

func indent(lines string) string {
	return "  " + strings.TrimSpace(strings.ReplaceAll(lines, "\n", "\n  ")) + "\n"
}

// join waits until all servers here are ready to vote at ZooKeeper.
func (f *switchFlags) join(ctx context.Context, out io.Writer) error {
	if _, err := f.onLeader(ctx, "/join", nil); err != nil {
		return err
	}
	for until := time.Now().Add(joinTimeout); ; {
		alive, err := f.alive(ctx)
		if err != nil {
			return err
		}
		ready := 0
		for _, cl := range alive {
			if s, err := f.askShortly(ctx, cl); err == nil && s.Votes {
				ready++
			}
		}
		if ready == len(alive) {
			fmt.Fprintf(out, "%d servers here are ready to vote\n", ready)
			return nil
		}
		if time.Now().After(until) {
			return fmt.Errorf("only %d of %d servers here are ready to vote at ZooKeeper after %v; look at their logs", ready, len(alive), joinTimeout)
		}
		if !waitFor(ctx, switchLook) {
			return ctx.Err()
		}
	}
}

func (f *switchFlags) leave(ctx context.Context) error {
	_, err := f.onLeader(ctx, "/join", url.Values{"off": {"1"}})
	return err
}

// reconfigure asks ZooKeeper for the change, as a client.
func (f *switchFlags) reconfigure(ctx context.Context, s *adminserver.Migration) error {
	ctx, cancel := context.WithTimeout(ctx, reconfigTimeout)
	defer cancel()
	theirs, _ := hosts.ParseConfig(s.Servers)
	var addrs []string
	for _, id := range theirs.IDs() {
		if a := theirs[id].ClientAddr(); a != "" {
			addrs = append(addrs, a)
		}
	}
	o := client.Options{}
	for _, a := range f.zkAuth {
		scheme, cred, ok := strings.Cut(a, ":")
		if !ok {
			return usagef("--zookeeper-auth %q is not scheme:credentials, as digest:super:secret", a)
		}
		o.Auth = append(o.Auth, client.Auth{Scheme: scheme, Auth: []byte(cred)})
	}
	c, err := client.Connect(ctx, strings.Join(addrs, ","), o)
	if err != nil {
		return fmt.Errorf("ZooKeeper can't be reached at %s: %w", strings.Join(addrs, ","), err)
	}
	defer c.Close()
	lines := strings.Split(strings.TrimSpace(s.Lines), "\n")
	_, _, err = c.Reconfig(ctx, client.Members{All: strings.Join(lines, ",")})
	switch {
	case errors.Is(err, zk.ErrReconfigDisabled):
		return fmt.Errorf("%w: set reconfigEnabled=true on each of ZooKeeper's servers, and restart them one by one; or switch with --by-stopping", err)
	case errors.Is(err, zk.ErrNoAuth):
		return fmt.Errorf("%w: whoever changes the members has to be allowed to write /zookeeper/config: give --zookeeper-auth, as digest:super:secret", err)
	}
	return err
}
