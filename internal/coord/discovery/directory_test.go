package discovery

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"

	"gopherwood/internal/coord/discovery/catalog"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/test/virtualtime"
	"gopherwood/zk"
)

// source is a tree that tells a directory of its changes, as a server does.
type source struct {
	t *testing.T
	d *Directory

	mu   sync.RWMutex
	tree *tree.Tree // guarded by mu
}

func (s *source) Read(f func(*tree.Tree)) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	f(s.tree)
}

func (s *source) do(code zk.OpCode, path, data string, acl []zk.ACL) {
	s.t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	var r tree.Result
	op := tree.Op{Code: code, Path: path, ACL: acl, Version: -1}
	if code != zk.OpSetACL {
		op.Data = []byte(data)
	}
	s.tree.Apply(tree.Env{}, &tree.Command{Kind: tree.KindWrite, Session: 1, Ops: []tree.Op{op}}, &r)
	if r.Code != zk.OK {
		s.t.Fatal(path, r.Code)
	}
	for _, ev := range r.Events {
		s.d.Changed(ev.Path, false)
	}
	if code == zk.OpSetACL {
		s.d.Changed(path, true)
	}
}

func TestDirectory(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := &source{t: t, tree: tree.New(tree.Options{}), d: New([]catalog.Root{{Path: "/services"}})}
		s.tree.Apply(tree.Env{}, &tree.Command{Kind: tree.KindCreateSession, Session: 1, Timeout: 4000}, new(tree.Result))
		open, secret := zk.OpenACL(), []zk.ACL{{Perms: zk.PermAll, ID: zk.ID{Scheme: "digest", ID: "u:x"}}}
		record := func(i int) string { return fmt.Sprintf(`{"address":"10.0.0.%d","port":80}`, i) }
		s.do(zk.OpCreate, "/services", "", open)
		s.do(zk.OpCreate, "/services/web", "", open)
		for i := range 1000 {
			s.do(zk.OpCreate, fmt.Sprintf("/services/web/%d", i), record(i%200), open)
		}
		s.do(zk.OpCreate, "/services/secret", "", secret)
		if s.d.Loaded() {
			t.Error("loaded before the start")
		}
		s.d.Start(s)
		defer s.d.Close()
		count := func(name string, want int) {
			t.Helper()
			_, news := s.d.Next()
			<-news
			synctest.Wait()
			n := 0
			if found := s.d.Service(name); found != nil {
				n = len(found.Instances)
			}
			if n != want {
				t.Errorf("%s has %d instances, want %d", name, n, want)
			}
		}
		count("web", 1000)
		s.do(zk.OpCreate, "/services/web/new", record(201), open)
		count("web", 1001)
		if at := s.d.At("10.0.0.201"); !slices.Equal(at, []string{"web"}) {
			t.Errorf("at 10.0.0.201 is %q", at)
		}
		s.do(zk.OpDelete, "/services/web/new", "", nil)
		count("web", 1000)
		s.do(zk.OpSetACL, "/services/web/1", "", secret)
		count("web", 999)
		s.do(zk.OpSetACL, "/services/web", "", secret)
		count("web", 0)
		if s.d.Known("secret") || s.d.Known("web") {
			t.Error("what nobody may read has a name")
		}
	})
}
