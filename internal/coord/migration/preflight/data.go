package preflight

import (
	"context"
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"gopherwood/client"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

// sessionTimeout bounds the probe of one old server's sessions.
const sessionTimeout = 4 * time.Second

// tally counts znodes, and names one.
type tally struct {
	n       int
	example string
}

func (t *tally) count(path string) {
	if t.n++; t.n == 1 {
		t.example = strings.Clone(path) // path is valid only during the call
	}
}

// checkData compares ZooKeeper's data with this server's settings, to find what clients of this server could not use.
func (c *Check) checkData() (f findings) {
	var large tally
	schemes := map[string]*tally{} // znodes whose ACL has only identities that can't authenticate here, by the first scheme
	count := func(n *tree.Foreign) {
		if len(n.Data) > c.Settings.MaxBuffer {
			large.count(n.Path)
		}
		if len(n.ACL) > 0 && !slices.ContainsFunc(n.ACL, func(a zk.ACL) bool { return c.CanAuthenticate(a.ID.Scheme) }) {
			scheme := n.ACL[0].ID.Scheme
			if schemes[scheme] == nil {
				schemes[strings.Clone(scheme)] = &tally{}
			}
			schemes[scheme].count(n.Path)
		}
	}
	if err := c.Walk(tree.NodeSink(count)); err != nil {
		f.add(Unverified, "", "ZooKeeper's data could not be compared with the limits here: %v", err)
	}
	if large.n > 0 {
		f.add(Error, "set jute.maxbuffer on the new servers as on the old ones",
			"%d znodes, such as %q, hold more than the %d bytes that clients may write here", large.n, large.example, c.Settings.MaxBuffer)
	}
	for _, scheme := range slices.Sorted(maps.Keys(schemes)) {
		if t := schemes[scheme]; !c.Settings.SkipACL {
			f.add(Error, "give the new servers the old ones' SASL or TLS settings for clients, or add an ACL entry of another scheme",
				"%d znodes, such as %q, are accessible only to identities of the scheme %q, with which no client can authenticate on the new servers", t.n, t.example, scheme)
		}
	}
	return f
}

// checkSessions finds old servers with localSessionsEnabled: a new session there is in no transaction.
func (c *Check) checkSessions(ctx context.Context) (f findings) {
	for _, id := range c.Old.IDs() {
		addr := c.Old[id].ClientAddr()
		if addr == "" || c.Gone[id] {
			continue
		}
		switch local, err := c.isLocal(ctx, addr); {
		case err != nil:
			f.add(Unverified, "check that its zoo.cfg has no localSessionsEnabled=true", "whether ZooKeeper's server %d has local sessions: %v", id, err)
		case local && c.Method == ByReconfig:
			f.add(Error, "remove localSessionsEnabled from each old server's zoo.cfg, and restart them one by one",
				"ZooKeeper's server %d has local sessions, whose writes would fail with SessionExpired after the cutover", id)
		case local:
			f.add(Warning, "", "ZooKeeper's server %d has local sessions, which end when it stops", id)
		}
	}
	return f
}

func (c *Check) isLocal(ctx context.Context, addr string) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, sessionTimeout)
	defer cancel()
	dial := func(ctx context.Context, _, addr string) (net.Conn, error) { return c.Network.Connect(ctx, addr) }
	if err := c.Network.Probe(ctx, addr, probeTimeout); err != nil { // the client would try until the timeout
		return false, err
	}
	conn, err := client.Connect(ctx, addr, client.Options{Dial: dial})
	if err != nil {
		return false, err
	}
	defer conn.Close()
	known, err := c.HasSession(conn.SessionID())
	return !known, err
}
