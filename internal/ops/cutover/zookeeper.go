package cutover

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"gopherwood/client"
	"gopherwood/internal/member"
	"gopherwood/internal/migration/migrate"
)

// LiveZooKeeper is the ZooKeeper of real servers, reached over the network.
type LiveZooKeeper struct {
	Auth []string // identities for Reconfig, as scheme:credentials
}

// Reconfig implements ZooKeeper.
func (z LiveZooKeeper) Reconfig(ctx context.Context, addrs []string, members string) error {
	o := client.Options{}
	for _, a := range z.Auth {
		scheme, cred, ok := strings.Cut(a, ":")
		if !ok {
			return usagef("--zookeeper-auth %q is not scheme:credentials, as digest:super:secret", a)
		}
		o.Auth = append(o.Auth, client.Auth{Scheme: scheme, Auth: []byte(cred)})
	}
	c, err := client.Connect(ctx, strings.Join(addrs, ","), o)
	if err != nil {
		return fmt.Errorf("ZooKeeper can't be reached at %s: %w", strings.Join(addrs, ","), err)
	}
	defer c.Close()
	_, _, err = c.Reconfig(ctx, client.Members{All: members})
	return err
}

// Inspect implements ZooKeeper.
func (LiveZooKeeper) Inspect(context.Context, member.Line, time.Duration) (Inspection, error) {
	return Inspection{}, errors.ErrUnsupported
}

// Access implements ZooKeeper.
func (LiveZooKeeper) Access(context.Context, []string) (Access, error) {
	return Access{}, errors.ErrUnsupported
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
func (LiveZooKeeper) IsDown(server member.Line) bool { return migrate.IsDown(server) }

// OpenLog implements ZooKeeper.
func (LiveZooKeeper) OpenLog(path string) (Log, error) {
	src, err := migrate.Open(path)
	if err != nil {
		return nil, err
	}
	return func(from int64, w io.Writer) (int64, error) { return migrate.Rest(src, from, w) }, nil
}
