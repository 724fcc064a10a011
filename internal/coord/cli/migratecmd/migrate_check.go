package migratecmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/client"
	"gopherwood/internal/coord/cli/serve"
	"gopherwood/internal/coord/daemon"
	"gopherwood/internal/coord/migration/cutover"
	"gopherwood/internal/coord/migration/migrate"
	"gopherwood/internal/coord/migration/preflight"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/coord/wire"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/lists"
	hosts "gopherwood/internal/platform/member"
)

// checkResult is what migrate check has found.
type checkResult struct {
	Servers  []checkedServer  `json:"servers"`
	Leader   string           `json:"leader,omitempty"`
	Found    *migrate.Summary `json:"found,omitempty"`
	Problems []string         `json:"problems"`
	ToKnow   []string         `json:"toKnow"`
	// Findings are those of a cutover by reconfig.
	Findings []preflight.Finding `json:"findings,omitempty"`

	lines hosts.Lines
}

// checkedServer is one of ZooKeeper's.
type checkedServer struct {
	Number  uint64 `json:"number"`
	Addr    string `json:"addr"`
	Version string `json:"version,omitempty"`
	Mode    string `json:"mode,omitempty"`
}

const checkHelp = `Check whether a live ZooKeeper ensemble can be followed.

The command connects to ZooKeeper's leader for a few seconds as an unlisted observer, as serve --follow does, and changes
nothing. Run it where the new servers will run: they have to reach the same ports. If ZooKeeper's servers use TLS or SASL
with each other, pass what a new server will get: its zoo.cfg, or the flags.

With --zookeeper-auth, --zookeeper-auth-file or --zookeeper-config it also runs the preflight checks of a cutover by
reconfig that need no new servers: versions, credentials, reconfigEnabled and other settings.

Exit codes: 0 no errors, 1 errors, 2 wrong usage.`

// checkFlags are those of migrate check.
type checkFlags struct {
	follow  serve.FollowFlags
	auth    authFlags
	configs []string
	json    bool
}

func newCheckCmd() *cobra.Command {
	f := &checkFlags{}
	cmd := &cobra.Command{
		Use:   "check --from zk1:2181,zk2:2181,zk3:2181",
		Short: "Check whether a live ZooKeeper ensemble can be followed",
		Long:  checkHelp,
		Args:  cliutil.UsageArgs(cobra.NoArgs),
		RunE:  f.run,
	}
	fs := cmd.Flags()
	f.follow.Define(fs)
	f.auth.define(fs, cliutil.AuthVariable)
	fs.StringArrayVar(&f.configs, "zookeeper-config", nil, configUsage)
	fs.BoolVar(&f.json, "json", false, "print JSON")
	return cmd
}

func (f *checkFlags) run(cmd *cobra.Command, _ []string) error {
	from, door, err := f.follow.Resolve()
	if err != nil {
		return err
	}
	var old cutover.LiveZooKeeper
	var badAuth error
	checksCutover := f.auth.given() || len(f.configs) > 0
	if checksCutover {
		old.Auth, badAuth = f.auth.resolve("", cliutil.HasTLSVariables())
	}
	configs, badConfig := cutover.ReadConfigs(f.configs)
	if err := errors.Join(badAuth, badConfig); err != nil {
		return cliutil.UsageError{Err: err}
	}
	c := checkZooKeeper(cmd.Context(), from, door)
	if checksCutover && len(c.lines) > 0 {
		c.Findings = cutover.CheckReconfig(cmd.Context(), old, c.lines, configs)
	}
	if err := cliutil.EmitText(cmd.OutOrStdout(), f.json, c, c.write); err != nil {
		return err
	}
	return c.verdict()
}

func (c *checkResult) verdict() error {
	switch {
	case len(c.Problems) > 0:
		return errors.New("this ZooKeeper can't be followed until the errors are fixed")
	case slices.ContainsFunc(c.Findings, func(x preflight.Finding) bool { return x.Severity == preflight.Error }):
		return errors.New("this ZooKeeper can be followed, but a cutover by reconfig would be refused until the errors are fixed")
	}
	return nil
}

// visit is how long migrate check stays: long enough for some transactions with their digests.
const visit = 3 * time.Second

func checkZooKeeper(ctx context.Context, from string, door *daemon.Door) *checkResult {
	c := &checkResult{Problems: []string{}}
	lines, err := migrate.Network{}.Members(ctx, from)
	if err != nil {
		c.Problems = append(c.Problems, err.Error())
	}
	if c.lines = lines; len(lines) == 0 {
		return c
	}
	c.Servers = lists.Map(lines.IDs(), func(id uint64) checkedServer { return c.server(ctx, lines[id]) })
	found, leader, err := migrate.Try(lines, door.Dial, visit)
	if err != nil {
		c.Problems = append(c.Problems, err.Error())
	}
	c.Found, c.Leader = found, leader.PeerAddr()
	if found != nil {
		for scheme, n := range found.Schemes {
			if !server.KnowsScheme(scheme) {
				c.Problems = append(c.Problems, fmt.Sprintf("%d znodes have ACLs of the scheme %q, which the new servers do not support: clients that rely on it would lose access", n, scheme))
			}
		}
		c.ToKnow = append(c.ToKnow, fmt.Sprintf("the snapshot loaded in %v; an old server that becomes a standby loads one too, more slowly: initLimit × tickTime has to be at least %v on each (initLimit=%d with tickTime=2000)",
			(time.Duration(found.LoadMs)*time.Millisecond).Round(10*time.Millisecond), leastInit(found.LoadMs)*usualTick, leastInit(found.LoadMs)))
	}
	if door.Open() {
		c.ToKnow = append(c.ToKnow, "ZooKeeper's quorum port is unauthenticated and gives full access: open it only to the old and the new servers")
	}
	c.ToKnow = append(c.ToKnow,
		"superusers, SASL and client TLS are per-server settings: configure the new servers the same way (a zoo.cfg works unchanged)",
		"ZooKeeper's leader logs a harmless stack trace whenever the link begins or ends")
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
	said := wire.WordFields(text, ": ")
	s.Version, s.Mode = said["Zookeeper version"], said["Mode"]
	return s
}

func (c *checkResult) write(w io.Writer) {
	for _, s := range c.Servers {
		fmt.Fprintln(w, cutover.Printable(fmt.Sprintf("server %d at %s: %s, %s", s.Number, cliutil.OrDash(s.Addr), cliutil.OrDash(s.Mode), cliutil.OrDash(s.Version))))
	}
	if c.Found != nil {
		printSummary(w, c.Found)
	}
	for _, p := range c.ToKnow {
		fmt.Fprintf(w, "note: %s\n", p)
	}
	cutover.WriteFindings(w, c.Findings)
	for _, p := range c.Problems {
		fmt.Fprintf(w, "error: %s\n", cutover.Printable(p))
	}
	if c.verdict() == nil {
		fmt.Fprintln(w, "ZooKeeper can be followed; next: start the new servers with empty data directories and --follow")
	}
}
