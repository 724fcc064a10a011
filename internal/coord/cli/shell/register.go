package shell

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/client"
	"gopherwood/client/recipe"
	"gopherwood/internal/coord/discovery/catalog"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/logqueue"
	"gopherwood/internal/platform/watchdog"
	"gopherwood/zk"
)

// registration is a service's instance that registers as long as it is well.
type registration struct {
	Shell
	under   string
	id      string
	tags    []string
	secure  bool
	session time.Duration
	drain   time.Duration
	health  health

	path, address string // set by parse
	record        []byte
	well          atomic.Bool
	bell          chan struct{} // well has changed
	say           func(format string, args ...any)
}

func newRegisterCmd() *cobra.Command {
	r := &registration{bell: make(chan struct{}, 1)}
	cmd := &cobra.Command{
		Use:   "register NAME ADDRESS [-- COMMAND [ARGUMENT…]]",
		Short: "Register a service instance for service discovery",
		Long: `Register a service instance while its command runs and its health check passes.

ADDRESS is host:port, or :port for this machine's address. The record has the format of Apache Curator and
Spring Cloud, so Java clients find the instance too.

The instance is deregistered when the command exits, before a stop signal is forwarded, or after --session
if the machine fails. Without a command, register runs until it is stopped.

` + childCodesHelp,
		Args: func(cmd *cobra.Command, args []string) error {
			if dash := cmd.ArgsLenAtDash(); dash != 2 && (dash >= 0 || len(args) != 2) {
				return ownError(cliutil.Usagef("usage: %s", cmd.UseLine()))
			}
			return ownError(r.parse(args[0], args[1]))
		},
		RunE: func(cmd *cobra.Command, args []string) error { return r.run(cmd, args[2:]) },
	}
	r.Shell.flags(cmd)
	f := cmd.Flags()
	f.StringVar(&r.under, "under", "/services", "parent znode of the services")
	f.StringVar(&r.id, "id", "", "instance ID (default: its address)")
	f.StringArrayVar(&r.tags, "tag", nil, "tag to filter by, such as v2; may be repeated")
	f.BoolVar(&r.secure, "secure", false, "the instance serves TLS")
	cliutil.DurationVar(f, &r.session, "session", cliutil.DefaultTimeout,
		"session timeout: time until deregistration if this machine fails")
	cliutil.DurationVar(f, &r.drain, "drain", 0, "delay between deregistering and signaling the command, to drain clients")
	cliutil.Range(f, "session", 0, cliutil.MaxSessionTimeout)
	cliutil.AtLeast(f, "drain", time.Duration(0))
	r.health.flags(f)
	cmd.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return ownError(cliutil.UsageError{Err: err}) })
	return cmd
}

// instance is a record of Curator's (ServiceInstance), with all keys that its reader has.
type instance struct {
	Name         string          `json:"name"`
	ID           string          `json:"id"`
	Address      string          `json:"address"`
	Port         *uint64         `json:"port"`
	SSLPort      *uint64         `json:"sslPort"`
	Payload      any             `json:"payload"` // null: each reader wants another class, and all take none
	RegisteredAt int64           `json:"registrationTimeUTC"`
	ServiceType  string          `json:"serviceType"`
	URISpec      json.RawMessage `json:"uriSpec"`
	Labels       []string        `json:"labels,omitempty"` // Curator's readers pass over it
}

// uriSpec is scheme://address:port.
const uriSpec = `{"parts":[{"value":"scheme","variable":true},{"value":"://","variable":false},{"value":"address","variable":true},{"value":":","variable":false},{"value":"port","variable":true}]}`

// parse makes the record. The address may still lack its host.
func (r *registration) parse(name, address string) error {
	r.path = zk.Join(r.under, name)
	if err := zk.ValidatePath(r.path); err != nil || strings.Contains(name, "/") {
		return cliutil.Usagef("invalid service name %q", name)
	}
	host, port, err := net.SplitHostPort(address)
	n, bad := strconv.ParseUint(port, 10, 16)
	if err != nil || bad != nil || n == 0 {
		return cliutil.Usagef("invalid address %q; use host:port, or :port for this machine's address", address)
	}
	for _, t := range r.tags {
		if catalog.Label(t) != t {
			return cliutil.Usagef("--tag %q is not a DNS label; use lowercase letters, digits and -", t)
		}
	}
	r.address = address
	if host == "" {
		if host, err = r.ownHost(); err != nil {
			return err
		}
		r.address = net.JoinHostPort(host, port)
	}
	r.id = cmp.Or(r.id, r.address)
	if strings.Contains(r.id, "/") {
		return cliutil.Usagef("--id %q must not contain /", r.id)
	}
	in := instance{Name: name, ID: r.id, Address: host, Port: &n, RegisteredAt: time.Now().UnixMilli(), ServiceType: "DYNAMIC", URISpec: json.RawMessage(uriSpec), Labels: r.tags}
	if r.secure {
		in.SSLPort = &n
	}
	if r.record, err = json.Marshal(in); err != nil {
		return err
	}
	return r.health.parse(r.address, r.secure)
}

// ownHost is the address by which this machine reaches the ensemble.
func (r *registration) ownHost() (string, error) {
	servers, _, err := client.ParseServers(r.Server)
	if err != nil {
		return "", cliutil.UsageError{Err: err}
	}
	nc, err := net.Dial("udp", servers[0]) // nothing is sent
	if err != nil {
		return "", fmt.Errorf("cannot detect this machine's address, so use host:port: %w", err)
	}
	defer nc.Close()
	ip := nc.LocalAddr().(*net.UDPAddr).IP
	if ip.IsLoopback() {
		return "", cliutil.Usagef("cannot detect this machine's external address, because the ensemble is on loopback; use host:port")
	}
	return ip.String(), nil
}

func (r *registration) run(cmd *cobra.Command, command []string) error {
	logqueue.Protect()
	var o client.Options
	if err := r.complete(&o); err != nil {
		return ownError(err)
	}
	o.SessionTimeout = r.session
	r.say = func(format string, args ...any) {
		fmt.Fprintf(logqueue.For(cmd.ErrOrStderr()), "gopherwood: "+format+"\n", args...)
	}
	if catalog.Canonical(zk.Base(r.path)) == "" {
		r.say("warning: %q can't be a DNS name, which needs an ASCII letter or digit in each part; only ZooKeeper's clients will find it", zk.Base(r.path))
	}
	if a, err := netip.ParseAddrPort(r.address); err == nil && a.Addr().IsUnspecified() {
		r.say("warning: other machines can't reach %s; give :%d for this machine's address", r.address, a.Port())
	}
	signals, stop := catchSignals()
	defer stop()
	ctx, cancel := context.WithCancel(cmd.Context())
	defer cancel()
	ended := make(chan error, 1)
	go func() {
		err := r.keep(ctx, o)
		if ctx.Err() == nil {
			r.say("%s is not registered: %s", r.address, cliutil.Explain(err))
		}
		ended <- err
	}()
	go r.health.watch(ctx, r.setWell)
	leave := sync.OnceFunc(func() { cancel(); <-ended })
	defer leave()
	if len(command) == 0 {
		select {
		case s := <-signals:
			return signalled(s)
		case err := <-ended:
			ended <- nil
			return ownError(err)
		}
	}
	job := watchdog.Job{Args: command, Grace: execGrace, Ended: leave}
	return runChild(cmd.Context(), cmd, job, r.leaveFirst(ctx, signals, leave))
}

// leaveFirst passes on a command's signals. Before one that ends it the instance is taken out; another one cuts the drain short.
func (r *registration) leaveFirst(ctx context.Context, signals <-chan os.Signal, leave func()) <-chan os.Signal {
	passed := make(chan os.Signal, len(forwarded))
	go func() { // it ends with the process, which ends with the command
		for s := range signals {
			if (s == syscall.SIGINT || s == syscall.SIGTERM) && ctx.Err() == nil {
				leave()
				select {
				case <-time.After(r.drain):
				case s = <-signals:
				}
			}
			passed <- s
		}
	}()
	return passed
}

// setWell takes the outcome of a check.
func (r *registration) setWell(well bool, why error) {
	if r.well.Swap(well); why != nil {
		r.say("%s is unhealthy, so it is not registered: %v", r.address, why)
	}
	concurrent.Notify(r.bell)
}

// rejoinPause is how long it takes until an instance that somebody has taken out is there again: another one with its id may do so.
const rejoinPause = time.Second

// keep registers the instance while it is well, with one session after the other, until ctx ends, or it is refused.
func (r *registration) keep(ctx context.Context, o client.Options) error {
	late := time.AfterFunc(r.timeout, func() { r.say("%s is not registered yet: no server responds at %s; retrying", r.address, r.Server) })
	defer late.Stop()
	return recipe.Keep(ctx, r.Server, o, func(ctx context.Context, c *client.Client) error {
		late.Stop()
		g := recipe.Group[[]byte]{Client: c, Path: r.path, Codec: recipe.Codec[[]byte]{Encode: func(b []byte) ([]byte, error) { return b, nil }}}
		for {
			err := r.once(ctx, &g)
			if ctx.Err() != nil || errors.Is(err, zk.ErrNoAuth) || errors.Is(err, zk.ErrInvalidACL) {
				return err
			}
			if err != nil {
				r.say("%s: %s; retrying", r.address, cliutil.Explain(err))
			}
			concurrent.Sleep(ctx, rejoinPause)
		}
	})
}

// once registers the instance when it is well, and takes it out when it is not any more, or ctx ends.
func (r *registration) once(ctx context.Context, g *recipe.Group[[]byte]) error {
	for !r.well.Load() {
		if err := concurrent.Await(ctx, r.bell); err != nil {
			return err
		}
	}
	held, err := g.Join(ctx, r.id, r.record)
	if err != nil {
		return err
	}
	for r.well.Load() {
		select {
		case <-r.bell:
		case <-held.Context().Done(): // somebody has taken it out
			return held.Release()
		case <-ctx.Done():
			return errors.Join(ctx.Err(), held.Release())
		}
	}
	return held.Release()
}
