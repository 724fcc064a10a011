package console

import (
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"gopherwood/client"
	"gopherwood/history"
	"gopherwood/history/change"
	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/zk"
)

// undo restores what was deleted at a path after a zxid.
func (r *rig) undo(path string, to int64) {
	r.t.Helper()
	pages := r.sites[0].pages
	port := httptest.NewServer(adminserver.Guard(pages.Operator, pages.History.Handler()))
	defer port.Close()
	h, err := history.New([]string{port.Listener.Addr().String()}, history.Options{})
	r.must(nil, err)
	defer h.Close()
	plan, err := h.PlanUndo(r.t.Context(), history.UndoOptions{Path: path, To: change.Moment{Zxid: to}})
	r.must(nil, err)
	r.must(h.Apply(r.t.Context(), plan, history.ApplyOptions{RaiseLevel: true}))
}

func TestDeletedPageTellsARestoredZnodeFromANewOne(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, nil)
	c, ctx := r.client(bob), t.Context()
	paths := []string{"/gone", "/restored", "/new", "/private"}
	for _, path := range paths {
		r.Create(c, path, "", zk.ModePersistent)
	}
	_, last, err := c.Get(ctx, "/private")
	r.must(nil, err)
	for _, path := range paths {
		r.must(nil, c.Delete(ctx, path, -1))
	}
	for time.Now().UnixMilli() <= last.Ctime { // the page tells znodes apart by ctime
		time.Sleep(time.Millisecond)
	}
	r.undo("/restored", last.Czxid)
	r.Create(c, "/new", "", zk.ModePersistent)
	r.must(c.Create(ctx, "/private", nil, client.CreateOptions{ACL: []zk.ACL{only(bob)}}))

	for b, private := range map[*browser]string{r.sites[0].browser(t): "/private", r.sites[0].loggedIn(t, bob): "/private a new znode has this path"} {
		got := slices.DeleteFunc(b.get("deleted").texts("p"), func(text string) bool { return !strings.HasPrefix(text, "/") })
		if want := []string{private, "/new a new znode has this path", "/restored restored", "/gone"}; !slices.Equal(got, want) {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
