package server

import (
	"testing"

	"gopherwood/internal/coord/admission"
	"gopherwood/internal/coord/migration/standby"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// TestQuotaGuardOfForwardedWrites: what a standby's client sends is proposed as a write that fails with NOAUTH.
func TestQuotaGuardOfForwardedWrites(t *testing.T) {
	e := newEnsemble(t, 1, func(*Config) {})
	s, c := e.members[0].server, e.client(0)
	const dir, leaf = admission.QuotaRoot + "/app", admission.QuotaRoot + "/app/zookeeper_limits"
	c.create(dir, "", zk.ModePersistent)
	c.create(leaf, "", zk.ModePersistent)
	readOnly := []zk.ACL{{Perms: zk.PermRead, ID: zk.WorldAnyone}}
	c.must(zk.OpSetACL, &wire.Op{Type: zk.OpSetACL, Path: admission.QuotaRoot, ACL: readOnly, Version: -1})
	e.quiet()
	for op, request := range map[zk.OpCode]record{
		zk.OpCreate:  createReq(dir+"/x", "", zk.ModePersistentSequential),
		zk.OpSetData: setReq(leaf, "x"),
		zk.OpSetACL:  &wire.Op{Type: zk.OpSetACL, Path: leaf, ACL: readOnly, Version: -1},
		zk.OpDelete:  &wire.Op{Type: zk.OpDelete, Path: leaf, Version: -1},
	} {
		data, err := (*clientHost)(s).command(new(encoder), &standby.Request{Session: c.session, Op: op, Body: request.Append(nil)})
		if err != nil {
			t.Fatal(err)
		}
		w := make(codeWaiter, 1)
		if err := s.rep.Propose(data, w); err != nil {
			t.Fatal(err)
		}
		if code := <-w; code != zk.ErrNoAuth {
			t.Errorf("%v: %v", op, code)
		}
	}
}

type codeWaiter chan zk.Code

func (w codeWaiter) Done(result any, _ error) { w <- result.(*tree.Result).Code }
