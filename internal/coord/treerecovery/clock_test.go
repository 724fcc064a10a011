package treerecovery_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"gopherwood/client"
	"gopherwood/internal/cluster/recovery"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/coord/server/servertest"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/treerecovery"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/zk"
)

// Version 0.3.0 wrote the backup after its clock had been 100 years ahead. /ttl has that mtime, and a TTL of a second.
func TestLogTimeAheadIsCorrected(t *testing.T) {
	for _, servers := range []int{1, 3} {
		t.Run(fmt.Sprint(servers), func(t *testing.T) {
			e := servertest.Start(t, servertest.Options{
				Servers: servers, History: true,
				Config: func(c *server.Config) { c.ReapInterval = 100 * time.Millisecond },
				Seed: func(dir string) {
					o := recovery.Options{Dir: dir, ServerID: 1, Services: []recovery.Service{treerecovery.Service(tree.Options{})}}
					if _, err := recovery.RestoreFile(o, "testdata/ahead-0.3.0.backup"); err != nil {
						t.Fatal(err)
					}
				},
			})
			for _, m := range e.Members { // without any client
				poll.Until(t, "the level is raised", func() (raised bool) {
					m.Server.Read(func(t *tree.Tree) { raised = t.Level() == tree.BaseLevel })
					return raised && m.Server.LogTime().Ahead() == 0
				})
			}
			last := e.Members[servers-1]
			c := e.Client(last, client.Options{})
			e.Create(c, "/new", "", zk.ModePersistent)
			stat, _, err := c.Exists(t.Context(), "/new")
			if off := time.Since(time.UnixMilli(stat.Mtime)); err != nil || off.Abs() > time.Minute {
				t.Errorf("mtime is off by %v (%v)", off, err)
			}
			zxid, err := last.Server.History().Journal().ResolveAt(stat.Mtime, time.Now().UnixMilli())
			if zxid != stat.Czxid {
				t.Errorf("its time is zxid %#x (%v), want %#x", zxid, err, stat.Czxid)
			}
			if _, _, err := c.Get(t.Context(), "/keeper/feature_flags"); !errors.Is(err, zk.ErrNoNode) {
				t.Errorf("the level has enabled Keeper's extensions: %v", err)
			}
			poll.Until(t, "the TTL node expires", func() bool {
				_, exists, err := c.Exists(t.Context(), "/ttl")
				return err == nil && !exists
			})
		})
	}
}
