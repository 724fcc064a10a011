package server

import (
	"math"
	"strings"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// readCount answers a getAllChildrenNumber of a large subtree, and reports whether it was one. The connection's reader
// counts it in steps between which others may write. As in ZooKeeper, the result is not that of one moment.
func (r *run) readCount(h *wire.RequestHeader, body []byte) (answered bool, err error) {
	c := r.c
	d := wire.NewDecoder(body)
	path := d.String()
	if path == "" || path == zk.Root { // malformed, or known without counting
		return false, nil
	}
	r.release()
	large := false
	c.srv.Read(func(t *tree.Tree) {
		large = t.Permits(path, zk.PermRead, c.auth) && tree.ListingsOf(t).IsLarge(path, maxPageSteps)
	})
	if !large {
		return false, nil
	}
	c.mu.Lock()
	alive := c.waitLocked(waitAlone)
	c.mu.Unlock()
	if !alive {
		return true, errEnded
	}
	if c.srv.cfg.LinearizableReads && !c.readOnly {
		if err := ReadBarrier(c.srv, ms(c.timeoutMs)); err != nil {
			c.kill("a linearizable read failed: " + err.Error())
			return true, errEnded
		}
	}
	body, path = r.detach(body), strings.Clone(path)
	c.precounted = new(int32(min(c.countBelow(path, c.whileWaiting()), math.MaxInt32)))
	defer func() { c.precounted = nil }()
	return true, r.read(h, body)
}

// countBelow counts the nodes below path, whatever their ACLs. The caller holds no lock.
func (c *conn) countBelow(path string, stay func() bool) (n int64) {
	q := tree.PageRequest{Path: path, Auth: []zk.ID{{Scheme: schemeSuper}}, From: tree.FirstPage(), Steps: maxPageSteps, Usage: true}
	for more := true; more && stay() && c.srv.gates.Work.Enter(stay); {
		var large []string
		c.srv.Read(func(t *tree.Tree) {
			page, _ := tree.ListingsOf(t).Page(q, func(child *tree.PageChild) bool { // a node that is gone has none
				if n += 1 + child.Below.Nodes; !child.Counted {
					large = append(large, string(child.Name))
				}
				return len(large) == 0
			})
			more, q.From = page.More, page.Next
		})
		c.srv.gates.Work.Leave()
		for _, name := range large {
			n += c.countBelow(zk.Join(path, name), stay)
		}
	}
	return n
}

// descendants is the answer to a getAllChildrenNumber. The caller holds what execute needs.
func (c *conn) descendants(path string, auth []zk.ID) (n int32, code zk.Code) {
	if c.precounted != nil {
		_, code = c.srv.Tree.Exists(path, auth)
		return *c.precounted, code
	}
	n, code = c.srv.Tree.AllChildrenNumber(path, auth)
	c.reading.steps += int(n)
	return n, code
}
