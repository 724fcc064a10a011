package dev

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/client"
	"gopherwood/internal/coord/wire"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/supervisor"
)

// devDNSPort is the first server's for DNS.
const devDNSPort = 8600

// devFlags is what dev was told.
type devFlags struct {
	supervisor.Flags
	keeper bool
}

// NewCommand returns the command dev.
func NewCommand() *cobra.Command {
	var f devFlags
	cmd := &cobra.Command{
		Use:   "dev",
		Short: "Run a local three-server ensemble for development",
		Long: `Run a local ensemble for development and failure testing, with one process per server.

It prints the connection string and process IDs. A server that dies is restarted after a few seconds. Ctrl-C
stops all servers. Without --data-dir the data is in a temporary directory that is removed on exit.`,
		Args: cliutil.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error { return f.run(cmd) },
	}
	f.Declare(cmd, "client-port", "client port of the first server; the others use the next ones (default: 2181, or free ports if in use)")
	cmd.Flags().BoolVar(&f.keeper, "keeper-extensions", false, "offer ClickHouse Keeper's protocol extensions")
	return cmd
}

func (f *devFlags) run(cmd *cobra.Command) error {
	if err := f.Check(); err != nil {
		return err
	}
	ports, err := f.ports()
	if err != nil {
		return err
	}
	ctx, stop := cliutil.Until(cmd.Context())
	defer stop()
	e, err := f.NewGroup(ctx, cmd.OutOrStdout())
	if err != nil {
		return err
	}
	defer e.Close()
	if f.Port == 0 && ports[0].client != cliutil.DefaultClientPort {
		e.Printf("a port from %d on is in use; using free ports instead\n", cliutil.DefaultClientPort)
	}
	e.Printf("data in %s; Ctrl-C stops all\n", e.Dir)
	var addrs []string
	for i, p := range ports {
		pid, err := e.Start(i+1, f.serveArgs(e.Dir, ports, i))
		if err != nil {
			return err
		}
		addrs = append(addrs, net.JoinHostPort("127.0.0.1", strconv.Itoa(p.client)))
		e.Printf("server %d is process %d, clients on %s, admin on http://127.0.0.1:%d, DNS on %d\n",
			i+1, pid, addrs[i], p.admin, p.dns)
	}
	welcome(ctx, e, addrs, fmt.Sprintf("http://127.0.0.1:%d/", ports[0].admin))
	e.Wait()
	return nil
}

// devPorts are one server's.
type devPorts struct{ client, peer, admin, dns int }

// ports are what was asked for, or the usual ones, or free ones.
func (f *devFlags) ports() ([]devPorts, error) {
	first := cmp.Or(f.Port, cliutil.DefaultClientPort)
	if last := cliutil.MaxPort - f.Servers + 1; first > last {
		return nil, cliutil.Usagef("--client-port %d is out of range for %d servers; use 1 to %d", first, f.Servers, last)
	}
	all := make([]devPorts, f.Servers)
	free := true
	for i := range all {
		all[i] = devPorts{client: first + i, peer: first + 10_000 + i, admin: cliutil.DefaultAdminPort + i, dns: devDNSPort + i}
		free = free && supervisor.IsFree(all[i].client)
	}
	if !free && f.Port != 0 {
		return nil, fmt.Errorf("not all ports from %d to %d are free; give another --client-port", first, first+f.Servers-1)
	}
	for i := range all {
		for _, p := range []*int{&all[i].client, &all[i].peer, &all[i].admin, &all[i].dns} {
			if free && supervisor.IsFree(*p) {
				continue
			}
			l, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				return nil, err
			}
			*p = l.Addr().(*net.TCPAddr).Port
			defer l.Close() // all are held until all are chosen, so that none is chosen twice
		}
	}
	return all, nil
}

// serveArgs is the command line of server i.
func (f *devFlags) serveArgs(dir string, ports []devPorts, i int) []string {
	var peers []string
	for k, p := range ports {
		peers = append(peers, fmt.Sprintf("%d=127.0.0.1:%d;%d", k+1, p.peer, p.client))
	}
	args := []string{"serve", "--id", strconv.Itoa(i + 1), "--data-dir", filepath.Join(dir, "server-"+strconv.Itoa(i+1)),
		"--client-address", "127.0.0.1", "--client-port", strconv.Itoa(ports[i].client),
		"--admin-address", "127.0.0.1", "--admin-port", strconv.Itoa(ports[i].admin), "--log-level", f.LogLevel,
		"--dns-address", "127.0.0.1", "--dns-port", strconv.Itoa(ports[i].dns), "--ui-write"}
	if len(ports) > 1 {
		args = append(args, "--peers", strings.Join(peers, ","))
	}
	if f.keeper {
		args = append(args, "--keeper-extensions")
	}
	return args
}

// welcome says how to reach the ensemble, once it has a leader.
func welcome(ctx context.Context, e *supervisor.Group, addrs []string, console string) {
	connect := strings.Join(addrs, ",")
	for {
		for i, addr := range addrs {
			if mode := serverMode(ctx, addr); mode == "leader" || mode == "standalone" {
				e.Printf("ready: server %d leads\n  export %s=%s\nin a browser: %s\n", i+1, cliutil.ServerVariable, connect, console)
				return
			}
		}
		if !concurrent.Sleep(ctx, 50*time.Millisecond) {
			return
		}
	}
}

// serverMode asks a server for its role; "" if it does not say.
func serverMode(ctx context.Context, addr string) string {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	text, _ := client.FourLetterWord(ctx, addr, "srvr")
	return wire.WordFields(text, ": ")["Mode"]
}
