package migrate

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gopherwood/client"
	"gopherwood/e2e/internal/ensemble"
	"gopherwood/zk"
)

// TestFollowAudit: what clients write here is in the audit log, though ZooKeeper carries it out.
func TestFollowAudit(t *testing.T) {
	need(t)
	theirs := ensemble.Start(t, options("3.9.5", 3))
	o, file := ourOptions(1), filepath.Join(t.TempDir(), "audit.log")
	o.Config = append(o.Config, "follow="+theirs.Connect())
	o.Args = []string{"--audit-log", file}
	ours := ensemble.Start(t, o)
	followed(t, ours)
	c, err := client.Connect(t.Context(), ours.Connect(), client.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, err := c.Create(t.Context(), "/a-", nil, client.CreateOptions{Mode: zk.ModePersistentSequential}); err != nil {
		t.Fatal(err)
	}
	if err := c.Delete(t.Context(), "/missing", client.AnyVersion); err == nil {
		t.Fatal("a node that was never there is deleted")
	}
	if err := ours.Servers[0].Terminate(); err != nil { // the log is written in the background
		t.Fatal(err)
	}
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"operation=create\tznode=/a-0000000000\t", "operation=delete\tznode=/missing\t"} {
		if strings.Count(string(text), want) != 1 {
			t.Errorf("the audit log has no single %q:\n%s", want, text)
		}
	}
}
