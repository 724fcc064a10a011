package migratecmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/client"
	"gopherwood/internal/cli/cliutil"
	"gopherwood/internal/cli/serve"
	hosts "gopherwood/internal/member"
	"gopherwood/internal/migration/migrate"
	"gopherwood/internal/server"
)

// checkResult is what migrate check has found.
type checkResult struct {
	Servers  []checkedServer  `json:"servers"`
	Leader   string           `json:"leader,omitempty"`
	Found    *migrate.Summary `json:"found,omitempty"`
	Problems []string         `json:"problems"`
	ToKnow   []string         `json:"toKnow"`
}

// checkedServer is one of ZooKeeper's.
type checkedServer struct {
	Number  uint64 `json:"number"`
	Addr    string `json:"addr"`
	Version string `json:"version,omitempty"`
	Mode    string `json:"mode,omitempty"`
}

func newCheckCmd() *cobra.Command {
	var s serve.FollowFlags
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "check --from zk1:2181,zk2:2181,zk3:2181",
		Short: "Look whether a live ZooKeeper ensemble can be followed, and what stands in the way",
		Long: `Look whether a live ZooKeeper ensemble can be followed, and what stands in the way.

It visits the ensemble for some seconds as an observer that nobody has listed, as serve --follow does, and changes nothing.
Run it where the new servers will run: they have to reach the same ports. If ZooKeeper's servers want TLS or a login from each
other, give what a new server will get: its zoo.cfg, or the flags.

Exit codes: 0 nothing stands in the way, 1 something does, 2 wrong usage.`,
		Args: cliutil.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			from, door, err := s.Resolve()
			if err != nil {
				return err
			}
			c := checkZooKeeper(cmd.Context(), from, door)
			if err := cliutil.Emit(cmd.OutOrStdout(), asJSON, c, c.write); err != nil {
				return err
			}
			if len(c.Problems) > 0 {
				return errors.New("this ZooKeeper can't be followed as it is: see what is in the way")
			}
			return nil
		},
	}
	s.Define(cmd.Flags())
	cmd.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	cmd.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return cliutil.UsageError{Err: err} })
	return cmd
}

// visit is how long migrate check stays: long enough for some transactions with their digests.
const visit = 3 * time.Second

func checkZooKeeper(ctx context.Context, from string, door *serve.Door) *checkResult {
	c := &checkResult{Problems: []string{}}
	lines, err := migrate.Members(ctx, from)
	if err != nil {
		c.Problems = append(c.Problems, err.Error())
	}
	if len(lines) == 0 {
		return c
	}
	for _, id := range lines.IDs() {
		c.Servers = append(c.Servers, c.server(ctx, lines[id]))
	}
	found, leader, err := migrate.Try(lines, door.Dial, visit)
	if err != nil {
		c.Problems = append(c.Problems, err.Error())
	}
	c.Found, c.Leader = found, leader.PeerAddr()
	if found != nil {
		for scheme, n := range found.Schemes {
			if !server.KnowsScheme(scheme) {
				c.Problems = append(c.Problems, fmt.Sprintf("%d znodes have ACLs of the scheme %q, which nobody can prove here: they would be closed to whoever has only that", n, scheme))
			}
		}
	}
	if found != nil {
		c.ToKnow = append(c.ToKnow, fmt.Sprintf("the whole state came in %v; its servers get it back when they become a standby, and slower: initLimit × tickTime has to be at least %v on each (initLimit=%d with tickTime=2000)",
			(time.Duration(found.LoadMs)*time.Millisecond).Round(10*time.Millisecond), leastInit(found.LoadMs)*usualTick, leastInit(found.LoadMs)))
	}
	if door.Open() {
		c.ToKnow = append(c.ToKnow, "whoever reaches ZooKeeper's port for the other servers may do anything there: let only the new servers in besides the old ones")
	}
	c.ToKnow = append(c.ToKnow,
		"super users, SASL and TLS for clients are settings of each server: give the new ones the same (a zoo.cfg can be used as it is)",
		"each start and end of the link writes a stack trace into the log of ZooKeeper's leader; that is its way, and harmless")
	return c
}

const (
	usualTick = 2 * time.Second // tickTime
	usualInit = 5               // initLimit of ZooKeeper's sample configuration
	// slower is how much longer a ZooKeeper takes to read a state than this program.
	slower = 10
)

// leastInit is the initLimit that a ZooKeeper needs which gets a state that took ms here.
func leastInit(ms int64) time.Duration {
	ticks := (time.Duration(ms)*time.Millisecond*slower + usualTick - 1) / usualTick
	return max(ticks, usualInit)
}

// server asks one server who it is.
func (c *checkResult) server(ctx context.Context, l hosts.Line) checkedServer {
	s := checkedServer{Number: l.ID, Addr: l.ClientAddr()}
	if s.Addr == "" {
		return s
	}
	ctx, cancel := context.WithTimeout(ctx, cliutil.WordTimeout)
	defer cancel()
	text, err := client.FourLetterWord(ctx, s.Addr, "srvr")
	if err != nil {
		c.Problems = append(c.Problems, fmt.Sprintf("server %d does not answer at %s: %v", l.ID, s.Addr, err))
		return s
	}
	s.Version, s.Mode = migrate.SrvrField(text, "Zookeeper version: "), migrate.SrvrField(text, "Mode: ")
	return s
}

func (c *checkResult) write(w io.Writer) error {
	for _, s := range c.Servers {
		fmt.Fprintf(w, "server %d at %s: %s, %s\n", s.Number, cliutil.OrDash(s.Addr), cliutil.OrDash(s.Mode), cliutil.OrDash(s.Version))
	}
	if c.Found != nil {
		printSummary(w, c.Found)
	}
	for _, p := range c.Problems {
		fmt.Fprintf(w, "IN THE WAY: %s\n", p)
	}
	for _, p := range c.ToKnow {
		fmt.Fprintf(w, "to know: %s\n", p)
	}
	if len(c.Problems) == 0 {
		fmt.Fprintf(w, "nothing stands in the way; next: start the new servers with empty data directories and --follow\n")
	}
	return nil
}
