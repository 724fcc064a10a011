package cutover

import (
	"context"
	"errors"
	"io"
	"strings"
	"time"

	"gopherwood/client"
	"gopherwood/internal/coord/migration/cutover"
	"gopherwood/internal/coord/migration/migrate"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/sim/cutover/zkmodel"
	"gopherwood/zk"
)

// zooKeeper implements cutover.ZooKeeper on the simulated network.
type zooKeeper struct{ in *invocation }

// withSession opens a session as ZooKeeper's super user for the time of a call.
func withSession(ctx context.Context, s *sockets, addrs string, do func(context.Context, *client.Client) error) error {
	connecting, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	c, err := client.Connect(connecting, addrs, client.Options{
		Dial: s.dialClient, SessionTimeout: sessionTimeout, Auth: []client.Auth{{Scheme: "digest", Auth: []byte(zkmodel.SuperUser)}},
	})
	if err != nil {
		return err
	}
	defer c.Close()
	return do(ctx, c)
}

// Reconfig implements cutover.ZooKeeper.
func (z zooKeeper) Reconfig(ctx context.Context, addrs []string, members string) error {
	return z.in.change("reconfig", func() error {
		return withSession(ctx, z.in.sockets, strings.Join(addrs, ","), func(ctx context.Context, c *client.Client) error {
			_, _, err := c.Reconfig(ctx, client.Members{All: members})
			return err
		})
	})
}

// Srvr implements cutover.ZooKeeper.
func (z zooKeeper) Srvr(ctx context.Context, server member.Line) string {
	c, err := z.in.sockets.Dial(ctx, server.ClientAddr())
	if err != nil {
		return ""
	}
	defer c.Close()
	_, _ = io.WriteString(c, "srvr")
	text, _ := io.ReadAll(c)
	return string(text)
}

// IsDown implements cutover.ZooKeeper.
func (z zooKeeper) IsDown(server member.Line) bool {
	return migrate.Network{Dial: z.in.sockets.Dial, Lookup: lookup}.IsDown(server)
}

// ReadLog implements cutover.ZooKeeper. No ZooKeeper is standalone here.
func (zooKeeper) ReadLog(string, int64, io.Writer) (int64, error) { return 0, errors.ErrUnsupported }

// Inspect implements cutover.ZooKeeper. It reads the model's settings.
func (z zooKeeper) Inspect(_ context.Context, server member.Line, _ time.Duration) (cutover.Inspection, error) {
	h := z.in.world.olds[server.ID-1]
	if !h.serves() {
		return cutover.Inspection{}, zk.ErrConnectionLoss
	}
	return cutover.Inspection{ReconfigEnabled: h.Settings().ReconfigEnabled}, nil
}

// Access implements cutover.ZooKeeper. It reads the model's settings.
func (z zooKeeper) Access(context.Context, []string) (a cutover.Access, err error) {
	switch h := z.in.world.oldLeader(); {
	case h == nil:
		err = zk.ErrConnectionLoss
	case !h.Settings().ReconfigEnabled:
		a.Reconfig = zk.ErrReconfigDisabled
	}
	return a, err
}
