package migrate

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"gopherwood/client"
	"gopherwood/e2e/internal/ensemble"
	"gopherwood/zk"
)

// super may read and change everything; superConfig is what a server's zoo.cfg says for that.
var super = client.Auth{Scheme: "digest", Auth: []byte("super:test")}

const superConfig = "DigestAuthenticationProvider.superDigest=super:D/InIHSb7yEEbrWz8b9l71RjZJU="

// node is everything that a client can see of a znode.
type node struct {
	Path string
	Data []byte // nil is null
	Stat zk.Stat
	ACL  []zk.ACL
}

// state is all that a server shows.
type state struct {
	Nodes    []node
	Sessions []string // their ids
	Digest   uint64   // of the whole tree, as ZooKeeper computes it since 3.6; 0: not known
}

// anID finds the sessions in the answer to "dump".
var anID = regexp.MustCompile(`0x[0-9a-f]{5,}`)

// readState reads all that a server shows to clients.
func readState(ctx context.Context, server string) (s state, err error) {
	if s.Sessions, err = readSessions(server); err == nil {
		s.Nodes, err = readTree(ctx, server)
	}
	return s, err
}

func readSessions(server string) ([]string, error) {
	dump, err := ensemble.Word(server, "dump")
	all := anID.FindAllString(dump, -1)
	slices.Sort(all)
	return slices.Compact(all), err
}

// compareStates returns a line for each difference.
func compareStates(want, got state) []string {
	differences := compareTrees(want.Nodes, got.Nodes)
	if !slices.Equal(want.Sessions, got.Sessions) {
		differences = append(differences, fmt.Sprintf("sessions %v, want %v", got.Sessions, want.Sessions))
	}
	if want.Digest != 0 && got.Digest != 0 && want.Digest != got.Digest {
		differences = append(differences, fmt.Sprintf("digest %#x, want %#x", got.Digest, want.Digest))
	}
	return differences
}

// readTree reads all nodes of a server, by path.
func readTree(ctx context.Context, servers string) ([]node, error) {
	c, err := client.Connect(ctx, servers, client.Options{SessionTimeout: 30 * time.Second, Auth: []client.Auth{super}})
	if err != nil {
		return nil, err
	}
	defer c.Close()
	if err := c.Sync(ctx, "/"); err != nil {
		return nil, err
	}
	var nodes []node
	for level := []string{zk.Root}; len(level) > 0; {
		read, children := make([]node, len(level)), make([][]string, len(level))
		var g errgroup.Group
		g.SetLimit(readParallel)
		for i, path := range level {
			g.Go(func() (err error) {
				read[i], children[i], err = readNode(ctx, c, path)
				return err
			})
		}
		if err := g.Wait(); err != nil {
			return nil, err
		}
		nodes, level = append(nodes, read...), slices.Concat(children...)
	}
	slices.SortFunc(nodes, func(a, b node) int { return cmp.Compare(a.Path, b.Path) })
	return nodes, nil
}

// readParallel is how many nodes readTree reads at a time.
const readParallel = 256

// readNode reads a node, and the paths of its children.
func readNode(ctx context.Context, c *client.Client, path string) (n node, children []string, err error) {
	n.Path = path
	if n.Data, n.Stat, err = c.Get(ctx, path); err != nil {
		return n, nil, err
	}
	if n.ACL, _, err = c.ACL(ctx, path); err != nil {
		return n, nil, err
	}
	names, _, err := c.Children(ctx, path)
	for _, name := range names {
		children = append(children, zk.Join(path, name))
	}
	return n, children, err
}

// ownNode tells whether each server writes the node for itself, so that no two servers agree on it: the membership, and
// what quotas count.
func ownNode(path string) bool {
	return path == "/zookeeper/config" ||
		strings.HasPrefix(path, "/zookeeper/quota/") && strings.HasSuffix(path, "/zookeeper_stats")
}

// alikeInConfig takes /zookeeper/config off one side if the other is a ZooKeeper 3.4, which has none.
func alikeInConfig(a, b []node) (_, _ []node) {
	const parent, config = "/zookeeper", "/zookeeper/config"
	named := func(path string) func(node) bool { return func(n node) bool { return n.Path == path } }
	inA, inB := slices.ContainsFunc(a, named(config)), slices.ContainsFunc(b, named(config))
	without := func(nodes []node) []node {
		nodes = slices.DeleteFunc(slices.Clone(nodes), named(config))
		if i := slices.IndexFunc(nodes, named(parent)); i >= 0 {
			nodes[i].Stat.NumChildren--
			nodes[i].Stat.Cversion++ // clients see twice the creations, less the children
		}
		return nodes
	}
	switch {
	case inA && !inB:
		a = without(a)
	case inB && !inA:
		b = without(b)
	}
	return a, b
}

// compareTrees returns a line for each difference.
func compareTrees(want, got []node) (differences []string) {
	add := func(format string, args ...any) { differences = append(differences, fmt.Sprintf(format, args...)) }
	want, got = alikeInConfig(want, got)
	for len(want) > 0 || len(got) > 0 {
		switch {
		case len(got) == 0 || len(want) > 0 && want[0].Path < got[0].Path:
			add("%s: missing", want[0].Path)
			want = want[1:]
			continue
		case len(want) == 0 || got[0].Path < want[0].Path:
			add("%s: not there before: %+v", got[0].Path, got[0].Stat)
			got = got[1:]
			continue
		}
		w, g := want[0], got[0]
		want, got = want[1:], got[1:]
		if ownNode(w.Path) {
			continue
		}
		if w.Stat != g.Stat {
			add("%s: stat\n\t%+v, want\n\t%+v", w.Path, g.Stat, w.Stat)
		}
		if !bytes.Equal(w.Data, g.Data) || (w.Data == nil) != (g.Data == nil) {
			add("%s: data %q (null: %t), want %q (null: %t)", w.Path, g.Data, g.Data == nil, w.Data, w.Data == nil)
		}
		if !slices.Equal(w.ACL, g.ACL) {
			add("%s: ACL %v, want %v", w.Path, g.ACL, w.ACL)
		}
	}
	return differences
}
