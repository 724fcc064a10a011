package masters

import (
	"testing"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/certs"
)

func TestUpgradeSharesOnlyAnUntouchedRoot(t *testing.T) {
	const shared = namespace.SharedRootMode
	for name, tt := range map[string]struct {
		tls     *certs.Source
		isNew   bool
		touched *namespace.Update
		want    uint32
	}{
		"without TLS":   {want: shared},
		"with TLS":      {tls: &certs.Source{}, want: 0o755},
		"new, with TLS": {tls: &certs.Source{}, isNew: true, want: shared},
		"another mode":  {touched: &namespace.Update{Mode: new(uint32(0o750))}, want: 0o750},
		"another group": {touched: &namespace.Update{GID: new(uint32(7))}, want: 0o755},
	} {
		for _, op := range []wire.Op{wire.OpUpgrade, wire.OpNewEpoch} {
			c := newSharing(t)
			c.expect(0, wire.Command{Op: wire.OpSetAttr, Path: "/", Set: tt.touched})
			f, l := c.cluster, &leader{m: &Master{cfg: Config{Dialer: &wire.Dialer{TLS: tt.tls}}}}
			if tt.isNew {
				f.Tables = nil
			}
			upgrade := wire.Command{Op: op, Level: topology.LevelLeases, ID: 77, Epoch: 1 << 40}
			upgrade.Mode = l.rootMode(&f, upgrade.Level)
			c.apply(&upgrade)
			if root, _ := c.names.Stat(namespace.Root); root.Mode != tt.want {
				t.Errorf("%s, command %d: the root has mode %o, want %o", name, op, root.Mode, tt.want)
			}
		}
	}
}
