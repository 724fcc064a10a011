package arkcmd

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"path"
	"time"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/client/fusefs"
	"gopherwood/internal/ark/client/localapi"
	"gopherwood/internal/ark/client/mount"
	"gopherwood/internal/ark/common/routing"
	"gopherwood/internal/ark/common/wire"
)

// mountedCluster is the cluster's side of a mount.
type mountedCluster struct {
	client *client.Client
	fs     *fusefs.FS
}

func (m *mountFlags) newCluster(dir string, log *slog.Logger) (*mountedCluster, error) {
	c, err := m.newClient("mount "+dir, m.inherited, log)
	if err != nil {
		return nil, err
	}
	return &mountedCluster{c, fusefs.New(c, fusefs.Config{
		Memory: m.memory, CacheTimeout: m.cacheTimeout, ReadOnly: m.readOnly, Subdir: m.subdir, Logger: log,
	})}, nil
}

// serveAPI starts the local API. The default socket admits nobody who could not reach the mount. With readOnlyVolume,
// it adds that volume to a mount that is ready, and serves its socket instead.
func (m *mountFlags) serveAPI(
	c *mountedCluster, dir string, readOnlyVolume bool, log *slog.Logger,
) (api *localapi.Server, err error) {
	cfg, err := m.apiConfig(dir, log)
	if err != nil {
		return nil, err
	}
	cfg.AllowOther = cfg.AllowOther && (m.socket != "" || localapi.ReachableByAll(dir))
	cfg.AwaitConnection = c.fs.AwaitConnection
	if path.Clean("/"+m.subdir) != "/" {
		cfg.Root = c.fs.Root
	}
	if !m.forContainers {
		return localapi.Listen(c.client, cfg)
	}
	volume := mount.Volume{MountPoint: dir, Socket: m.socket}
	if readOnlyVolume {
		if volume, err = volume.AddReadOnly(); err != nil {
			return nil, err
		}
		cfg.Socket, cfg.ReadOnly = volume.Socket, true
	}
	remounted := volume.ReplaceSocket(func() { api, err = localapi.Listen(c.client, cfg) })
	return api, cmp.Or(err, remounted)
}

// connectFirst connects before mounting. A background mount without a timeout goes on if the servers are only late.
func (m *mountFlags) connectFirst(ctx context.Context, c *mountedCluster, log *slog.Logger) error {
	waits, limit := m.background && m.timeout == 0, cmp.Or(m.timeout, bootstrapWait)
	if waits {
		limit = client.DialTime
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	contact, stop := context.WithTimeout(ctx, cmp.Or(m.timeout, client.DialTime))
	defer stop()
	err := c.client.Connect(contact)
	if err != nil && (!waits || !isOutage(err)) {
		return explainConnect(err)
	}
	if err == nil {
		err = c.fs.Connect(ctx)
	}
	if err != nil && waits && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		log.Warn("mounting without the servers; programs will wait for them. If they are running, unmount and check the addresses", "error", err)
		return nil
	}
	return err
}

// isOutage tells servers that may come up from a wrong protocol or certificate.
func isOutage(err error) bool {
	_, refused := errors.AsType[*wire.Refusal](err)
	return refused && !errors.Is(err, wire.ErrForbidden) || wire.IsUnreachable(err) || routing.TimedOut(err)
}

// serve waits until the mount has ended. It unmounts if the cluster turns out to be unusable.
func (c *mountedCluster) serve(parent, giveUp context.Context, mounted *mount.Mount, log *slog.Logger) error {
	stop, abort := context.WithCancel(parent)
	failed := make(chan error, 1)
	go func() {
		err := c.keepConnecting(stop, log)
		if failed <- err; err != nil {
			abort()
		}
	}()
	err := mounted.Wait(stop, giveUp)
	abort()
	return errors.Join(<-failed, err)
}

// keepConnecting is for a mount that has begun without the servers. It returns nil when they respond, or ctx ends.
func (c *mountedCluster) keepConnecting(ctx context.Context, log *slog.Logger) error {
	for told := false; ; {
		switch err := c.fs.Connect(ctx); {
		case err == nil || ctx.Err() != nil:
			return nil
		case errors.Is(err, routing.ErrReplaced):
			if !told {
				log.Error("programs wait until the mount's own cluster is back", "error", err)
			}
			told = true
			time.Sleep(time.Second)
		case !errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, client.ErrNoDisks):
			return err
		}
	}
}
