package console

import (
	"fmt"
	"strings"
	"testing"

	"gopherwood/client"
	"gopherwood/internal/server"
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
		return b.post("write", "do", "deleteall", "path", path, "name", name, "version", version)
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
