package migrate

import (
	"context"
	"errors"
	"fmt"
	"gopherwood/client"
	"gopherwood/zk"
	"testing"
	"time"
)

// writer is a client that writes one node without a pause, and knows how often.
type writer struct {
	*survivor
	node string
}

// startWriters starts a writer of each library that is asked for.
func startWriters(t *testing.T, servers string) []*writer {
	t.Helper()
	var all []*writer
	for range 2 {
		writers++
		kazoo, java := fmt.Sprintf("/written kazoo %d", writers), fmt.Sprintf("/written java %d", writers)
		all = append(all,
			&writer{startKazoo(t, "clients/writer.py", servers, kazoo), kazoo},
			&writer{startJava(t, "Writer", servers, java), java})
	}
	for _, w := range all {
		if err := w.started(); err != nil {
			t.Fatal(err)
		}
	}
	return all
}

// writers is how many pairs there were: each has nodes of its own.
var writers int

func connect(t *testing.T, servers string) *client.Client {
	t.Helper()
	c, err := client.Connect(t.Context(), servers, client.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

// end stops a writer, and compares what it has counted with what its node has counted.
func (w *writer) end(ctx context.Context, c *client.Client) (writes int, gap time.Duration, err error) {
	asked := w.ask() // one that has ended has said why
	ms := 0
	err = w.await("wrote ...", survivorLimit, func(line string) bool {
		n, _ := fmt.Sscanf(line, "wrote %d, longest gap %d", &writes, &ms)
		return n == 2
	})
	if err != nil {
		return 0, 0, errors.Join(err, asked)
	}
	if err := c.Sync(ctx, zk.Root); err != nil { // its server may be behind the writer's
		return 0, 0, err
	}
	stat, _, err := c.Exists(ctx, w.node)
	if err == nil && int(stat.Version) != writes {
		err = fmt.Errorf("%s has written %d times, and %q was written %d times", w.name, writes, w.node, stat.Version)
	}
	return writes, time.Duration(ms) * time.Millisecond, err
}

// ended ends writers, and wants each of their writes to be there once.
func ended(t *testing.T, c *client.Client, writers []*writer, when string) {
	t.Helper()
	all, longest := 0, time.Duration(0)
	for _, w := range writers {
		n, gap, err := w.end(t.Context(), c)
		if err != nil {
			t.Errorf("%s: %v", when, err)
		}
		all, longest = all+n, max(longest, gap)
	}
	t.Logf("FIGURE %s: %d writes that are there once; longest gap between two of a client %v", when, all, longest)
}
