package console

import (
	"fmt"
	"strings"
	"testing"

	"gopherwood/client"
	"gopherwood/internal/coord/server"
	"gopherwood/zk"
)

// TestLargeListing: the overview warns of a large listing, and the tree's page deletes it.
func TestLargeListing(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, func(_ *server.Config, c *Config) { c.Write = true })
	c := r.client()
	txn := new(client.Txn).Create("/blocks", nil, client.CreateOptions{})
	for i := range 20 {
		txn.Create(fmt.Sprintf("/blocks/%030000d", i), nil, client.CreateOptions{})
	}
	if _, err := c.Multi(t.Context(), txn); err != nil {
		t.Fatal(err)
	}
	b := r.sites[0].loggedIn(t, bob)
	const finding = `the names of the 20 children of "/blocks" take about 0.6 MiB: at 1 MiB, Java clients`
	if page := b.get("/ui/").main(); !strings.Contains(page, finding) {
		t.Errorf("no finding in\n%s", page)
	}

	r.Create(c, "/other", "", zk.ModePersistent)
	r.Create(c, "/other/open", "", zk.ModePersistent)
	r.Create(c, "/other/secret", "", zk.ModePersistent, zk.ACL{Perms: zk.PermDelete, ID: zk.WorldAnyone})
	deleteAll := func(path, name, version string) *reply {
		return b.write("do", "deleteall", "path", path, "name", name, "version", version)
	}
	deleteAll("/other", "other", "0").has(403, "Nothing was changed")
	deleteAll("/blocks", "block", "0").has(400, "to confirm")
	deleteAll("/blocks", "blocks", "1").has(409, "version conflict")
	deleteAll("/zookeeper", "zookeeper", "0").has(400, "the service needs")
	if n, err := c.ChildrenNumber(t.Context(), "/"); n != 27 || err != nil {
		t.Fatalf("%d znodes after the refusals: %v", n, err)
	}
	deleteAll("/blocks", "blocks", "0").has(303)
	if page := b.get("/ui/").main(); strings.Contains(page, "the names of") {
		t.Errorf("still there:\n%s", page)
	}
}

// TestDeleteInSteps gives each step no time at all.
func TestDeleteInSteps(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, func(_ *server.Config, c *Config) { c.Write = true })
	r.sites[0].pages.deleteTime, r.sites[0].pages.surveyTime = 0, 0
	c, b := r.client(), r.sites[0].loggedIn(t, bob)
	const children = 3000
	txn := new(client.Txn).Create("/big", nil, client.CreateOptions{})
	for i := range children {
		txn.Create(fmt.Sprint("/big/", i), nil, client.CreateOptions{})
	}
	if _, err := c.Multi(t.Context(), txn); err != nil {
		t.Fatal(err)
	}
	a, left := b.write("do", "deleteall", "path", "/big", "name", "big", "version", "0"), children
	for a.Code != 303 {
		a.has(200, "znodes so far", "Continue deleting")
		n, err := c.ChildrenNumber(t.Context(), "/big")
		if err != nil || n >= left || a.input("earlier") != fmt.Sprint(children-n) {
			t.Fatalf("%d of %d are left, %v: %s", n, left, err, a.main())
		}
		var form []string
		for _, name := range []string{"do", "path", "name", "version", "czxid", "earlier"} {
			form = append(form, name, a.input(name))
		}
		a, left = b.write(form...), n
	}
	if _, there, err := c.Exists(t.Context(), "/big"); there || err != nil || left == children {
		t.Errorf("exists %v, %v, with %d left before the last step", there, err, left)
	}

	r.Create(c, "/other", "", zk.ModePersistent)
	r.Create(c, "/other/secret", "", zk.ModePersistent, zk.ACL{Perms: zk.PermDelete, ID: zk.WorldAnyone})
	b.write("do", "deleteall", "path", "/other", "name", "other", "version", "0").
		has(403, "Stopped after", "/other/secret")
	if n, err := c.ChildrenNumber(t.Context(), "/other"); n != 1 || err != nil {
		t.Errorf("the unreadable znode was deleted: %d, %v", n, err)
	}
}
