package recipe

import (
	"testing"

	"gopherwood/client"
	"gopherwood/zk"
)

func TestReplacedMemberCannotCommit(t *testing.T) {
	bubble(t, func(r *rig) {
		c := r.client()
		join := func() *Held {
			h, err := (&Group[string]{Client: r.client(), Path: "/g"}).Join(r.ctx, "one", "here")
			r.check(err)
			return h
		}
		var stale []*client.Txn
		h := join()
		for range 4 {
			for range 2 { // its own changes do not lock a member out
				_, err := c.Multi(r.ctx, h.Txn().Set(h.Path, []byte(`"there"`), client.AnyVersion))
				r.check(err)
			}
			before, next := h.Txn(), join()
			stale, h = append(stale, before, h.Txn()), next
			for _, txn := range stale {
				_, err := c.Multi(r.ctx, txn)
				r.want(err, zk.ErrBadVersion)
			}
		}
		members, err := (&Group[string]{Client: c, Path: "/g"}).Members(r.ctx)
		if err != nil || members["one"].Value != "here" {
			t.Errorf("%+v, %v", members, err)
		}
	})
}
