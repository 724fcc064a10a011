package client

import (
	"cmp"
	"context"

	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// Members are a change of an ensemble's members, as server.N lines: which join and which leave, or all that there are to be.
type Members struct {
	Joining string // "server.4=host:2888:3888;2181", and more behind commas
	Leaving string // "2,3"
	All     string // in place of both

	// FromVersion makes the change fail with zk.ErrBadVersion unless the configuration has that version. Zero is any.
	FromVersion int64
}

// Reconfig changes the ensemble's members, and returns what /zookeeper/config says then. It needs reconfigEnabled at the servers,
// and the right to write that node. Its outcome is unknown if the connection is lost: look at the node.
func (c *Client) Reconfig(ctx context.Context, m Members) (config string, s zk.Stat, err error) {
	given := func(text string) []byte {
		if text == "" {
			return nil
		}
		return []byte(text)
	}
	body := &wire.ReconfigRequest{JoiningServers: given(m.Joining), LeavingServers: given(m.Leaving), NewMembers: given(m.All), CurConfigID: cmp.Or(m.FromVersion, -1)}
	k := newCall(zk.OpReconfig, "/zookeeper/config", body, len(m.Joining)+len(m.Leaving)+len(m.All))
	got, err := run(ctx, c, op[Node]{k, dataAndStat})
	return string(got.Data), got.Stat, err
}
