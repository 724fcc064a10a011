package arkcmd

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"runtime/debug"
	"strings"

	"github.com/spf13/cobra"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/client/localapi"
	"gopherwood/internal/ark/client/mount"
	"gopherwood/internal/ark/common/routing"
	"gopherwood/internal/cluster/service"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/governor"
	"gopherwood/internal/platform/logqueue"
	"gopherwood/internal/platform/shutdown"
)

func (h *hostFlags) runAgent(cmd *cobra.Command) error {
	logqueue.Protect()
	signals := mount.WatchSignals(cmd.Context())
	defer signals.Release()
	log, _ := cliutil.NewLogger(h.logLevel, "text") // check has seen the error
	defer h.limitMemory()()
	c, err := h.newClient("agent", routing.Identity{}, log)
	if err != nil {
		return err
	}
	defer closeSession(signals.GiveUp, c)
	contact, stop := context.WithTimeout(signals.Stop, cmp.Or(h.timeout, client.DialTime))
	defer stop()
	if err := c.Connect(contact); err != nil {
		return explainConnect(err)
	}
	cfg, err := h.apiConfig("agent "+strings.ReplaceAll(h.servers, "/", ""), log)
	if err != nil {
		return err
	}
	api, err := localapi.Listen(c, cfg)
	if err != nil {
		return fmt.Errorf("%w; choose another --socket", err)
	}
	fmt.Fprintf(logqueue.For(cmd.OutOrStdout()), "serving %s on %s; Ctrl-C stops it\n",
		cliutil.Escaped(h.servers), cliutil.Escaped(cfg.Socket))
	defer service.Notify(func() (bool, string) { return true, "serving" }, nil, log).Close()
	<-signals.Stop.Done()
	return api.Close(signals.GiveUp)
}

// limitMemory applies --memory until stop is called.
func (h *hostFlags) limitMemory() (stop func()) {
	governor.ReleaseProgram()
	debug.SetMemoryLimit(h.memory - programBytes)
	return governor.StartGC(uint64(h.memory) / garbageShare).Stop
}

func (h *hostFlags) newClient(purpose string, inherited routing.Identity, log *slog.Logger) (*client.Client, error) {
	config, err := h.config()
	if err != nil {
		return nil, err
	}
	return client.New(client.Config{
		Servers: config.Servers, TLS: (*client.TLS)(config.TLS), Timeout: cmp.Or(h.timeout, client.Forever),
		Purpose: purpose, Inherited: inherited, Logger: log,
	})
}

// closeSession ends the session, which would otherwise expire.
func closeSession(giveUp context.Context, c *client.Client) {
	if giveUp.Err() == nil { // it waits for the servers too
		_ = shutdown.CloseWithin(shutdown.CloseTimeout, c.Close)
	}
}

func explainConnect(err error) error {
	return fmt.Errorf("%w; check --servers and the TLS flags, and that the servers are running", err)
}

// apiConfig describes the local API. Its default socket is named after label.
func (h *hostFlags) apiConfig(label string, log *slog.Logger) (cfg localapi.Config, err error) {
	cfg = localapi.Config{
		Socket: h.socket, Servers: cliutil.SplitList(h.servers), AllowOther: h.allowOther, ReadOnly: h.readOnly,
		Memory: h.memory, Logger: log,
	}
	if cfg.Socket == "" {
		if cfg.Socket, err = localapi.DefaultSocket(label); err != nil {
			err = fmt.Errorf("cannot create the local API's socket: %v; set --socket", err)
		}
	}
	return cfg, err
}
