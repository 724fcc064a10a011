package cutover

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"gopherwood/client"
	"gopherwood/internal/coord/migration/migrate"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/member"
	"gopherwood/zk"
)

// LiveZooKeeper is the ZooKeeper of real servers, reached over the network.
type LiveZooKeeper struct {
	Auth []client.Auth // identities for Reconfig
}

const (
	configPath = "/zookeeper/config"
	// impossibleVersion is neither that of a node or a configuration, nor -1, which matches all.
	impossibleVersion = -2
)

// Reconfig implements ZooKeeper.
func (z LiveZooKeeper) Reconfig(ctx context.Context, addrs []string, members string) error {
	c, err := client.Connect(ctx, strings.Join(addrs, ","), client.Options{Auth: z.Auth})
	if err != nil {
		return fmt.Errorf("connecting to ZooKeeper at %s: %w", strings.Join(addrs, ","), err)
	}
	defer c.Close()
	_, _, err = c.Reconfig(ctx, client.Members{All: members})
	if err == nil || client.OutcomeUnknown(err) {
		awaitReconnect(ctx, c)
	}
	return err
}

// awaitReconnect waits until a session can be closed. A reconfig disconnects all clients, and a session that is left to
// expire would count as a client of the old servers.
func awaitReconnect(ctx context.Context, c *client.Client) {
	ctx, cancel := context.WithTimeout(ctx, closeTimeout)
	defer cancel()
	for errors.Is(c.Sync(ctx, configPath), zk.ErrConnectionLoss) && concurrent.Sleep(ctx, pollInterval) {
	}
}

// Inspect implements ZooKeeper. A server without reconfigEnabled keeps version 0 in its own /zookeeper/config.
func (LiveZooKeeper) Inspect(ctx context.Context, server member.Line, sessionTimeout time.Duration) (Inspection, error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	c, err := client.Connect(ctx, server.ClientAddr(), client.Options{SessionTimeout: sessionTimeout, ConnectTimeout: probeTimeout, ConnectRounds: 1})
	if err != nil {
		return Inspection{}, err
	}
	defer c.Close()
	data, _, err := c.Get(ctx, configPath)
	_, version := member.ParseConfig(string(data))
	return Inspection{ReconfigEnabled: version != 0, SessionTimeout: c.SessionTimeout()}, err
}

// Access implements ZooKeeper. ZooKeeper checks the ACL of a setData before its version, and whether a reconfig is
// enabled or pending before the version of that (PrepRequestProcessor).
func (z LiveZooKeeper) Access(ctx context.Context, addrs []string) (a Access, err error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	c, err := client.Connect(ctx, strings.Join(addrs, ","), client.Options{SessionTimeout: usualSession, ConnectRounds: 1})
	if err != nil {
		return a, err
	}
	defer c.Close()
	a.Write = tryWrite(ctx, c)
	if errors.Is(a.Write, zk.ErrNoNode) { // 3.4, which closes the connection on a reconfig
		return Access{Write: a.Write, Reconfig: zk.ErrUnimplemented, SkipACLUnknown: true}, nil
	}
	if !errors.Is(a.Write, zk.ErrNoAuth) {
		a.SkipACL = a.Write == nil && forbidsAnonymous(ctx, c)
		a.SkipACLUnknown = !a.SkipACL
	}
	_, _, err = c.Reconfig(ctx, client.Members{FromVersion: impossibleVersion})
	a.Reconfig = passed(err)
	for _, auth := range z.Auth {
		if a.Write = c.AddAuth(ctx, auth); a.Write != nil {
			return a, nil
		}
	}
	if len(z.Auth) > 0 {
		a.Write = tryWrite(ctx, c)
	}
	return a, nil
}

// tryWrite is nil if the session may write /zookeeper/config.
func tryWrite(ctx context.Context, c *client.Client) error {
	_, err := c.Set(ctx, configPath, nil, impossibleVersion)
	return passed(err)
}

// passed is nil for a request that has failed only because of its impossible version.
func passed(err error) error {
	if errors.Is(err, zk.ErrBadVersion) {
		return nil
	}
	return err
}

// forbidsAnonymous reports whether the ACL of /zookeeper/config certainly denies writes without credentials.
func forbidsAnonymous(ctx context.Context, c *client.Client) bool {
	acl, _, err := c.ACL(ctx, configPath)
	return err == nil && len(acl) > 0 && !slices.ContainsFunc(acl, func(a zk.ACL) bool {
		return a.Perms&zk.PermWrite != 0 && (a.ID.Scheme == "world" || a.ID.Scheme == "ip")
	})
}

// Srvr implements ZooKeeper.
func (LiveZooKeeper) Srvr(ctx context.Context, server member.Line) string {
	if server.ClientAddr() == "" {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, srvrTimeout)
	defer cancel()
	text, _ := client.FourLetterWord(ctx, server.ClientAddr(), "srvr")
	return text
}

// IsDown implements ZooKeeper.
func (LiveZooKeeper) IsDown(server member.Line) bool { return migrate.Network{}.IsDown(server) }

// ReadLog implements ZooKeeper.
func (LiveZooKeeper) ReadLog(path string, from int64, w io.Writer) (int64, error) {
	src, err := migrate.Open(path)
	if err != nil {
		return 0, err
	}
	return migrate.WriteLogTail(src, from, w)
}
