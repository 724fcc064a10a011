package migrate

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"gopherwood/client"
	"gopherwood/zk"
)

// modern tells whether a version has containers, TTLs and reconfig: all since 3.5.
func modern(version string) bool { return !strings.HasPrefix(version, "3.4.") }

// sessionTimeout is long enough for a session to outlive its server's restarts.
const sessionTimeout = 10 * time.Minute

// ofDigest is the access control entry of somebody who proves user:password by digest.
const ofDigest = "someone:1bEEvdxVw2VthaBGHrH2e9EwrXU="

// amount says how much of the plain kinds of nodes there is.
type amount struct{ wide, deep, many int }

var someNodes = amount{wide: 200, deep: 40, many: 2000}

// furnish makes one of everything that a ZooKeeper may hold. The client that it returns holds a session with ephemeral
// nodes.
func furnish(ctx context.Context, servers, version string, n amount) (*client.Client, error) {
	c, err := client.Connect(ctx, servers, client.Options{
		SessionTimeout: sessionTimeout, Auth: []client.Auth{{Scheme: "digest", Auth: []byte("someone:secret")}},
	})
	if err != nil {
		return nil, err
	}
	defer keepAwake(ctx, c)()
	f := furnisher{ctx: ctx, c: c}
	f.data()
	f.acls(version)
	f.quota()
	f.shapes(n)
	f.versions()
	f.multis()
	if modern(version) {
		f.kinds()
	}
	f.sessions(servers)
	if f.err != nil {
		c.Close()
		return nil, f.err
	}
	return c, nil
}

// keepAwake reads once per second until stop is called. ZooKeeper 3.6.0 to 3.8.0 can overlook a commit until the next
// request arrives (ZOOKEEPER-4537), and with sessionTimeout the next ping is minutes away.
func keepAwake(ctx context.Context, c *client.Client) (stop func()) {
	ctx, stop = context.WithCancel(ctx)
	go func() {
		for {
			select {
			case <-time.After(time.Second):
				_, _, _ = c.Get(ctx, "/") // the caller's own requests report errors
			case <-ctx.Done():
				return
			}
		}
	}()
	return stop
}

// furnisher keeps the first error, so that its steps can be written down as a list.
type furnisher struct {
	ctx context.Context
	c   *client.Client
	err error
}

func (f *furnisher) keep(err error) {
	if f.err == nil {
		f.err = err
	}
}

// make creates a node and returns its path.
func (f *furnisher) make(path string, data []byte, o client.CreateOptions) string {
	path, err := f.c.Create(f.ctx, path, data, o)
	f.keep(err)
	return path
}

func (f *furnisher) set(path string, data []byte) {
	_, err := f.c.Set(f.ctx, path, data, client.AnyVersion)
	f.keep(err)
}

func (f *furnisher) delete(path string) { f.keep(f.c.Delete(f.ctx, path, client.AnyVersion)) }

// fails wants an error that the server gave: it takes a zxid and changes nothing.
func (f *furnisher) fails(want zk.Code, err error) {
	if !errors.Is(err, want) {
		f.keep(fmt.Errorf("want %v, got %w", want, errors.Join(err, errors.New("something else"))))
	}
}

func (f *furnisher) data() {
	f.make("/data", nil, client.CreateOptions{})
	f.make("/data/null", nil, client.CreateOptions{})
	f.make("/data/empty", []byte{}, client.CreateOptions{})
	f.make("/data/null later", []byte("some"), client.CreateOptions{})
	f.set("/data/null later", nil)
	f.make("/data/empty later", []byte("some"), client.CreateOptions{})
	f.set("/data/empty later", []byte{})
	f.make("/data/bytes", []byte("\x00\x01\xff\xfe\n\r B"), client.CreateOptions{})
	f.make("/data/long", []byte(strings.Repeat("0123456789abcdef", 1000)), client.CreateOptions{})
	f.make("/data/Grüße, 世界", []byte("🐹"), client.CreateOptions{})
	_, err := f.c.Create(f.ctx, "/data", nil, client.CreateOptions{})
	f.fails(zk.ErrNodeExists, err)
	f.fails(zk.ErrNotEmpty, f.c.Delete(f.ctx, "/data", client.AnyVersion))
	f.fails(zk.ErrBadVersion, f.c.Delete(f.ctx, "/data/null", 7))
}

func (f *furnisher) acls(version string) {
	some := func(perms zk.Perms, scheme, id string) zk.ACL {
		return zk.ACL{Perms: perms, ID: zk.ID{Scheme: scheme, ID: id}}
	}
	f.make("/acl", nil, client.CreateOptions{})
	lists := map[string][]zk.ACL{
		"world reads": {some(zk.PermRead, "world", "anyone")},
		"digest":      {some(zk.PermAll, "digest", ofDigest)},
		"ip":          {some(zk.PermAll, "ip", "127.0.0.1"), some(zk.PermRead, "ip", "10.1.2.3")},
		"auth":        {some(zk.PermAll, "auth", "")},
		"several": {
			some(zk.PermRead, "world", "anyone"), some(zk.PermWrite|zk.PermAdmin, "digest", ofDigest),
			some(zk.PermAll, "auth", ""),
		},
		"sasl": {
			some(zk.PermAll, "sasl", "alice"), some(zk.PermRead, "sasl", "kafka/host.example.org@EXAMPLE.ORG"),
		},
		"nobody at it": {some(zk.PermRead, "digest", "nobody:AAAAAAAAAAAAAAAAAAAAAAAAAAA=")},
	}
	if modern(version) {
		lists["ip"] = append(lists["ip"], some(zk.PermRead, "ip", "127.0.0.0/8")) // 3.4 takes no network here
		lists["x509"] = []zk.ACL{some(zk.PermAll, "x509", "CN=alice,OU=clients,O=example")}
	}
	for _, name := range slices.Sorted(maps.Keys(lists)) {
		f.make("/acl/"+name, []byte(name), client.CreateOptions{ACL: lists[name]})
	}
	f.make("/acl/changed", nil, client.CreateOptions{})
	for range 3 {
		for _, acl := range [][]zk.ACL{lists["world reads"], lists["auth"], zk.OpenACL()} {
			acl = append(acl[:len(acl):len(acl)], some(zk.PermAll, "digest", ofDigest))
			_, err := f.c.SetACL(f.ctx, "/acl/changed", acl, client.AnyVersion)
			f.keep(err)
		}
	}
	_, _, err := f.c.Get(f.ctx, "/acl/nobody at it")
	f.fails(zk.ErrNoAuth, err)
}

func (f *furnisher) quota() {
	f.make("/limited", nil, client.CreateOptions{})
	f.make("/zookeeper/quota/limited", nil, client.CreateOptions{})
	f.make("/zookeeper/quota/limited/zookeeper_limits", []byte("count=1000,bytes=100000"), client.CreateOptions{})
	f.make("/zookeeper/quota/limited/zookeeper_stats", []byte("count=0,bytes=0"), client.CreateOptions{})
	for i := range 5 {
		f.make(fmt.Sprintf("/limited/n%d", i), []byte("counted"), client.CreateOptions{})
	}
}

func (f *furnisher) shapes(n amount) {
	f.make("/sequence", nil, client.CreateOptions{})
	for i := range 20 {
		path := f.make("/sequence/n-", []byte("x"), client.CreateOptions{Mode: zk.ModePersistentSequential})
		if i%3 == 0 && f.err == nil {
			f.delete(path) // so that the next number is not the count of children
		}
	}
	f.make("/wide", nil, client.CreateOptions{})
	for i := range n.wide {
		f.make(fmt.Sprintf("/wide/%03d", i), fmt.Append(nil, i), client.CreateOptions{})
	}
	f.make("/many", nil, client.CreateOptions{}) // so that a snapshot takes a while, in which the load goes on
	for i := range n.many / 100 {
		t := new(client.Txn)
		for j := range 100 {
			t.Create(fmt.Sprintf("/many/%d", 100*i+j), make([]byte, 100), client.CreateOptions{})
		}
		_, err := f.c.Multi(f.ctx, t)
		f.keep(err)
	}
	path := "/deep"
	for range n.deep {
		f.make(path, []byte(path), client.CreateOptions{})
		path += "/down"
	}
}

func (f *furnisher) versions() {
	f.make("/versions", nil, client.CreateOptions{})
	f.make("/versions/busy", nil, client.CreateOptions{})
	for i := range 30 {
		f.set("/versions/busy", fmt.Append(nil, i))
		f.make("/versions/busy/child", nil, client.CreateOptions{})
		if i%2 == 0 {
			f.make("/versions/busy/other", nil, client.CreateOptions{})
			f.delete("/versions/busy/other")
		}
		f.delete("/versions/busy/child")
	}
}

func (f *furnisher) multis() {
	f.make("/multi", nil, client.CreateOptions{})
	plain := client.CreateOptions{}
	all := new(client.Txn).
		Create("/multi/a", nil, plain).Create("/multi/a/b", []byte("b"), plain).
		Set("/multi/a/b", []byte("c"), 0).Check("/multi/a", 0).
		Create("/multi/gone", nil, plain).Delete("/multi/gone", 0).
		Create("/multi/s-", nil, client.CreateOptions{Mode: zk.ModePersistentSequential})
	_, err := f.c.Multi(f.ctx, all)
	f.keep(err)
	none := new(client.Txn).Create("/multi/never", nil, plain).Check("/multi/a", 99).Set("/multi/a", nil, 0)
	_, err = f.c.Multi(f.ctx, none)
	f.fails(zk.ErrBadVersion, err)
}

func (f *furnisher) kinds() {
	f.make("/container", []byte("full"), client.CreateOptions{Mode: zk.ModeContainer})
	f.make("/container/child", nil, client.CreateOptions{})
	f.make("/container was full", nil, client.CreateOptions{Mode: zk.ModeContainer})
	f.make("/container was full/child", nil, client.CreateOptions{})
	f.delete("/container was full/child")
	f.make("/container new", nil, client.CreateOptions{Mode: zk.ModeContainer})
	f.make("/ttl", []byte("an hour"), client.CreateOptions{Mode: zk.ModeTTL, TTL: time.Hour})
	f.make("/ttl/child", nil, client.CreateOptions{})
	const long = time.Duration(zk.MaxTTL) * time.Millisecond / 2
	f.make("/ttl long", nil, client.CreateOptions{Mode: zk.ModeTTL, TTL: long})
	f.make("/ttl-", nil, client.CreateOptions{Mode: zk.ModeTTLSequential, TTL: 12345678 * time.Millisecond})
}

// sessions leaves one session that ended and two that go on, with their nodes.
func (f *furnisher) sessions(servers string) {
	f.make("/ephemeral", nil, client.CreateOptions{})
	f.make("/ephemeral/mine", []byte("mine"), client.CreateOptions{Mode: zk.ModeEphemeral})
	f.make("/ephemeral/m-", nil, client.CreateOptions{Mode: zk.ModeEphemeralSequential})
	for _, name := range []string{"ended", "goes on"} {
		other, err := client.Connect(f.ctx, servers, client.Options{SessionTimeout: sessionTimeout})
		if err != nil {
			f.keep(err)
			return
		}
		for i := range 3 {
			path := fmt.Sprintf("/ephemeral/%s %d", name, i)
			_, err = other.Create(f.ctx, path, []byte(name), client.CreateOptions{Mode: zk.ModeEphemeral})
			f.keep(err)
		}
		if name == "ended" {
			f.keep(other.Close())
		} else {
			other.Detach()
		}
	}
}
