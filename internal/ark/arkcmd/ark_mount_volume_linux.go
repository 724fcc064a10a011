package arkcmd

import (
	"cmp"
	"log/slog"

	"gopherwood/internal/ark/client/localapi"
	"gopherwood/internal/ark/client/mount"
)

// listenInVolume starts a local API on the socket of a volume.
func listenInVolume(c *mountedCluster, v mount.Volume, cfg localapi.Config) (api *localapi.Server, err error) {
	cfg.Socket = v.Socket
	remounted := v.ReplaceSocket(func() { api, err = localapi.Listen(c.client, cfg) })
	return api, cmp.Or(err, remounted)
}

// serveReadOnlyVolume provides the read-only volume of a mount that is ready.
func (m *mountFlags) serveReadOnlyVolume(c *mountedCluster, dir string, log *slog.Logger) (*localapi.Server, error) {
	cfg, err := m.mountAPIConfig(c, dir, log)
	if err != nil {
		return nil, err
	}
	volume, err := mount.Volume{MountPoint: dir}.AddReadOnly()
	if err != nil {
		return nil, err
	}
	cfg.ReadOnly = true
	return listenInVolume(c, volume, cfg)
}
