package arkcmd

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/fusefs"
	"gopherwood/internal/ark/mount"
	"gopherwood/internal/shutdown"
)

// connect returns the cluster's file system, and a function that ends its session.
func (m *mountFlags) connect(ctx context.Context, log *slog.Logger) (mount.FileSystem, func(), error) {
	config, err := m.config()
	if err != nil {
		return nil, nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, m.timeout)
	defer cancel()
	c, err := client.Dial(ctx, client.Config{Servers: config.Servers, TLS: (*client.TLS)(config.TLS), Timeout: config.Timeout})
	if err != nil {
		return nil, nil, fmt.Errorf("%w; check --servers and the TLS flags, and that the servers are running", err)
	}
	disconnect := func() { _ = shutdown.CloseWithin(shutdown.CloseTimeout, c.Close) } // otherwise the session expires
	settings := fusefs.Config{Memory: int64(m.memory), CacheTimeout: m.cacheTimeout, ReadOnly: m.readOnly, Logger: log}
	if os.Geteuid() != 0 {
		settings.Owner = &fusefs.Owner{UID: uint32(os.Geteuid()), GID: uint32(os.Getegid())}
	}
	fs, err := fusefs.New(ctx, c, settings)
	if errors.Is(err, client.ErrUpgradeNeeded) {
		err = errors.New("the cluster cannot be mounted until all its servers are upgraded; gopherwood ark status lists those that remain")
	}
	if err != nil {
		disconnect()
		return nil, nil, err
	}
	return fs, disconnect, nil
}
