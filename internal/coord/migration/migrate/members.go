package migrate

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"gopherwood/internal/coord/migration/follow"
	"gopherwood/internal/coord/state/leadership"
	"gopherwood/internal/coord/wire"
	"gopherwood/internal/platform/member"
	"gopherwood/zk"
)

// Members queries a live ZooKeeper ensemble for its servers and their quorum addresses. servers lists the client
// addresses of some of them, as "host:port,host:port".
//
// From 3.5 on, each server has the list in /zookeeper/config. Up to 3.4, each reports only itself, in response to conf,
// so servers must list all of them.
func (n Network) Members(ctx context.Context, servers string) (member.Lines, error) {
	lines, err := n.configured(ctx, servers)
	if err == nil || errors.Is(err, errStandalone) || errors.Is(err, follow.ErrUncertain) {
		return lines, err
	}
	lines = make(member.Lines)
	why := []error{err}
	silent := 0
	for addr := range strings.SplitSeq(servers, ",") {
		addr = strings.TrimSpace(addr)
		line, err := n.ownLine(ctx, addr)
		if err != nil {
			why, silent = append(why, err), silent+1
			continue
		}
		lines[line.ID] = line
	}
	switch {
	case len(lines) == 0:
		return nil, errors.Join(why...)
	case len(lines)+silent == 1:
		return nil, fmt.Errorf("%s is one of several servers, and ZooKeeper 3.4 servers do not report the other members: list all of them", servers)
	case silent > 0:
		return lines, fmt.Errorf("%w: %d of the listed servers did not report their IDs, and ZooKeeper 3.4 servers do not report the other members: start them, or list only existing servers: %w",
			follow.ErrUncertain, silent, errors.Join(why[1:]...))
	}
	return lines, nil
}

// configured reads /zookeeper/config.
func (n Network) configured(ctx context.Context, servers string) (member.Lines, error) {
	ctx, cancel := context.WithTimeout(ctx, sessionTimeout)
	defer cancel()
	c, err := n.session(ctx, servers)
	if err != nil {
		return nil, fmt.Errorf("querying ZooKeeper's membership: %w", err)
	}
	defer c.Close()
	err = c.Sync(ctx, leadership.ConfigPath) // the server may be behind
	var data []byte
	if err == nil {
		data, _, err = c.Get(ctx, leadership.ConfigPath)
	}
	if errors.Is(err, zk.ErrNoAuth) {
		return nil, fmt.Errorf("%s is not world-readable; restore ZooKeeper's default ACL on it with setAcl", leadership.ConfigPath)
	}
	if err != nil {
		return nil, fmt.Errorf("querying ZooKeeper's membership: %w", err)
	}
	lines, _ := member.ParseConfig(string(data))
	if len(lines) == 0 {
		return nil, errStandalone
	}
	nameClientPorts(lines, servers, func(addr string) (uint64, bool) { return n.serverAt(ctx, addr) })
	return lines, checkSimpleMajority(string(data), lines)
}

// checkSimpleMajority returns nil if the quorum is a simple majority, and all server lines were parsed.
func checkSimpleMajority(config string, lines member.Lines) error {
	servers := 0
	for line := range strings.Lines(config) {
		switch {
		case strings.HasPrefix(line, "server."):
			servers++
		case strings.HasPrefix(line, "group."), strings.HasPrefix(line, "weight."):
			return fmt.Errorf("%w: they have groups or weights", follow.ErrUncertain)
		}
	}
	if servers != len(lines) {
		return fmt.Errorf("%w: %d of %d server lines in %s can't be read, such as those with several addresses", follow.ErrUncertain, servers-len(lines), servers, leadership.ConfigPath)
	}
	return nil
}

// errStandalone means that a ZooKeeper has no quorum port.
var errStandalone = errors.New("this ZooKeeper is standalone and has no quorum port, so it cannot be followed: restart it as a one-server ensemble (replace clientPort=2181 " +
	"with standaloneEnabled=false and server.1=HOST:2888:3888;2181, and write 1 to myid), or stop it and use \"gopherwood migrate import\"")

// ownLine returns the configuration that a 3.4 server reports for itself.
func (n Network) ownLine(ctx context.Context, addr string) (l member.Line, err error) {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	text, err := n.fourLetterWord(ctx, addr, "conf")
	if err != nil {
		return l, fmt.Errorf("sending conf to %s: %w", addr, err)
	}
	said := wire.WordFields(text, "=")
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return l, fmt.Errorf("%s is not host:port", addr)
	}
	if said["serverId"] == "" {
		return l, fmt.Errorf("%s did not report its server ID: %.80q", addr, text)
	}
	if said["quorumPort"] == "" {
		return l, fmt.Errorf("%s: %w", addr, errStandalone)
	}
	id, err := strconv.ParseUint(said["serverId"], 10, 64)
	if err != nil {
		return l, fmt.Errorf("%s reports the server ID %q", addr, said["serverId"])
	}
	l = member.Line{ID: id, Observer: said["peerType"] == "1"}
	l.SetPeerAddr(net.JoinHostPort(host, said["quorumPort"]))
	l.ElectPort, _ = strconv.Atoi(said["electionPort"]) // optional
	l.SetClientAddr(addr)
	return l, nil
}

// queryTimeout bounds each query to a ZooKeeper about itself.
const queryTimeout = 5 * time.Second

// sessionTimeout bounds a query that needs a session, and so a write to ZooKeeper's disks. Servers that refuse
// connections are tried sessionRounds times, which takes a few seconds.
const (
	sessionTimeout = 45 * time.Second
	sessionRounds  = 12
)

// identifyTimeout bounds the wait for one of them that may be down.
const identifyTimeout = 3 * time.Second
