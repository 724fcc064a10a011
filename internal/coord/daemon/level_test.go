package daemon

import (
	"testing"

	"gopherwood/internal/coord/state/tree"
)

func TestServerAnnouncesAndRaisesItsLevel(t *testing.T) {
	d := newRig(t, func(*rig, *Config) {}).daemon
	version, err := d.Replica().SupportedVersion(t.Context())
	if err != nil || version != tree.MaxLevel {
		t.Errorf("the supported version is %d (%v), want %d", version, err, tree.MaxLevel)
	}
	d.Server().Read(func(x *tree.Tree) {
		if x.Level() != tree.BaseLevel {
			t.Errorf("it serves at level %d, want %d", x.Level(), tree.BaseLevel)
		}
	})
}
