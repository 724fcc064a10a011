package server_test

import (
	"testing"

	"gopherwood/internal/server/servertest"
	"gopherwood/internal/state/tree"
)

func TestMembersAnnounceTheirLevel(t *testing.T) {
	e := servertest.Start(t, servertest.Options{Servers: 3})
	for i, m := range e.Members {
		version, err := m.Replica.SupportedVersion(t.Context())
		if err != nil || version != tree.MaxLevel {
			t.Errorf("member %d: the supported version is %d (%v), want %d", i, version, err, tree.MaxLevel)
		}
		m.Server.Read(func(x *tree.Tree) {
			if x.Level() != tree.BaseLevel {
				t.Errorf("member %d serves at level %d, want %d", i, x.Level(), tree.BaseLevel)
			}
		})
	}
}
