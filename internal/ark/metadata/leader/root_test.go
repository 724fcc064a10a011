package leader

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
			h := newHistory(t)
			h.do(&wire.Command{Op: wire.OpUpgrade, Level: levelSharing, ID: 77})
			session := h.do(&wire.Command{Op: wire.OpOpenSession}).Session
			touch := &wire.Command{Op: wire.OpSetAttr, Session: session, Level: levelSharing, Path: "/", Set: tt.touched}
			if d := h.do(touch); d.Error != 0 || d.Text != "" || d.NoSession {
				t.Fatalf("%+v", d)
			}
			f, l := h.Cluster(), h.leader()
			l.cfg.TLS = tt.tls
			if tt.isNew {
				f.Tables = nil
			}
			upgrade := wire.Command{Op: op, Level: topology.LevelLeases, ID: 77, Epoch: 1 << 40}
			upgrade.Mode = l.rootMode(&f, upgrade.Level)
			h.do(&upgrade)
			if r, _ := h.Query(&wire.Query{Path: "/"}); r.Attr.Mode != tt.want {
				t.Errorf("%s, command %d: the root has mode %o, want %o", name, op, r.Attr.Mode, tt.want)
			}
		}
	}
}
