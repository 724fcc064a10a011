package history_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"gopherwood/client"
	"gopherwood/history"
	"gopherwood/zk"
)

func TestUndoShowsChangesOfAccess(t *testing.T) {
	r := start(t, 1)
	conn, h := r.login("ann")
	private, public := []zk.ACL{own(zk.PermAll)}, []zk.ACL{own(zk.PermAll), anyone(zk.PermRead)}
	r.make("/a", "/a/closed", "/a/gone-closed", "/a/gone-opened", "/a/gone-same", "/a/opened", "/a/taken")
	r.setACL(conn, "/a/opened", private...)
	r.setACL(conn, "/a/gone-opened", private...)
	before := r.now()
	_, err := conn.Set(t.Context(), "/a/opened", []byte("harmless"), client.AnyVersion)
	r.check(err)
	for _, path := range []string{"/a/opened", "/a/gone-opened"} {
		r.setACL(conn, path, public...)
	}
	for _, path := range []string{"/a/closed", "/a/gone-closed", "/a/taken"} {
		r.setACL(conn, path, private...)
	}
	r.deleteAll(conn, "/a/gone-closed", "/a/gone-opened", "/a/gone-same", "/a/taken")
	r.Create(conn, "/a/taken", "another", zk.ModePersistent)

	for o, want := range map[history.UndoOptions][]string{
		{Path: "/a/opened", Overwrite: true}: {"setData /a/opened true", "setACL /a/opened false"},
		{Path: "/a/closed", Overwrite: true}: {"setACL /a/closed true"},
		{Path: "/a", Into: "/copy"}: {
			"create /a/gone-closed true", "create /a/gone-opened false", "create /copy/taken true",
		},
	} {
		o.To = at(before)
		p := r.plan(h, o)
		var got []string
		for _, a := range p.Access {
			got = append(got, fmt.Sprint(a.Action, " ", a.Path, " ", a.Widens))
		}
		if !slices.Equal(got, want) {
			t.Errorf("%+v: %q, want %q", o, got, want)
		}
		result, err := h.Apply(t.Context(), p, history.ApplyOptions{RaiseLevel: true})
		if !errors.Is(err, history.ErrWidensAccess) || result.Done != 0 {
			t.Errorf("%+v without consent: %+v, %v", o, result, err)
		}
	}
}

func TestCopiesAreBelowParentsLikeTheirOriginals(t *testing.T) {
	t.Parallel()
	r := start(t, 1)
	alice, h := r.login("alice")
	r.Create(alice, "/v", "", zk.ModePersistent, own(zk.PermAll))
	r.Create(alice, "/v/token", "old", zk.ModePersistent)
	o := history.UndoOptions{Path: "/v", To: at(r.now()), Into: "/copy"}
	r.check(alice.Delete(t.Context(), "/v/token", -1))
	r.Create(alice, "/v/token", "new", zk.ModePersistent)
	r.undo(h, o)
	if data, _, err := alice.Get(t.Context(), "/copy/token"); string(data) != "old" {
		t.Errorf("the owner reads %q: %v", data, err)
	}
	if names, _, err := r.conn.Children(t.Context(), "/copy"); !errors.Is(err, zk.ErrNoAuth) {
		t.Errorf("a stranger lists %v: %v", names, err)
	}
}
