package migrate

import (
	"cmp"
	"context"
	"net"
	"strings"
	"time"

	"gopherwood/client"
	"gopherwood/internal/coord/wire"
	"gopherwood/internal/platform/concurrent"
)

// Network probes ZooKeeper's servers. The zero value uses the real network.
type Network struct {
	Dial   func(ctx context.Context, addr string) (net.Conn, error)
	Lookup func(ctx context.Context, host string) ([]string, error)
}

const (
	// srvrTimeout is how long a server may take to answer srvr.
	srvrTimeout = 2 * time.Second
	// maxAnswerBytes bounds the answer to a four-letter word.
	maxAnswerBytes = 64 << 10
	// ownProduct is in the version that Gopherwood answers with.
	ownProduct = "gopherwood"
)

// Connect opens a TCP connection.
func (n Network) Connect(ctx context.Context, addr string) (net.Conn, error) {
	if n.Dial != nil {
		return n.Dial(ctx, addr)
	}
	return new(net.Dialer).DialContext(ctx, "tcp", addr)
}

// Resolve returns a host's addresses.
func (n Network) Resolve(ctx context.Context, host string) ([]string, error) {
	if n.Lookup != nil {
		return n.Lookup(ctx, host)
	}
	return net.DefaultResolver.LookupHost(ctx, host)
}

// Probe returns nil if a port accepts a connection in time.
func (n Network) Probe(ctx context.Context, addr string, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	nc, err := n.Connect(ctx, addr)
	if err == nil {
		_ = nc.Close() // nothing was sent
	}
	return err
}

// session opens a short-lived session at one of servers, "host:port,host:port".
func (n Network) session(ctx context.Context, servers string) (*client.Client, error) {
	dial := func(ctx context.Context, _, addr string) (net.Conn, error) { return n.Connect(ctx, addr) }
	return client.Connect(ctx, servers, client.Options{SessionTimeout: queryTimeout, ConnectRounds: sessionRounds, Dial: dial})
}

// fourLetterWord returns a server's whole answer to a four-letter word.
func (n Network) fourLetterWord(ctx context.Context, addr, word string) (string, error) {
	nc, err := n.Connect(ctx, addr)
	if err != nil {
		return "", err
	}
	defer nc.Close()
	defer context.AfterFunc(ctx, func() { _ = nc.SetDeadline(time.Unix(1, 0)) })()
	return wire.AskWord(nc, word, maxAnswerBytes)
}

// LeadingMode returns "leader" or "standalone" for a ZooKeeper that can commit, and "" for any other. A Gopherwood
// server, which may have taken over the old address, does not count.
func (n Network) LeadingMode(ctx context.Context, addr string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, srvrTimeout)
	defer cancel()
	text, err := n.fourLetterWord(ctx, addr, "srvr")
	if err != nil {
		return "", err
	}
	said := wire.WordFields(text, ": ")
	mode, version := said["Mode"], said["Zookeeper version"]
	if mode != "leader" && mode != "standalone" || strings.Contains(strings.ToLower(version), ownProduct) {
		return "", nil
	}
	return mode, nil
}

// Leading returns one of servers, "host:port,host:port", at which a ZooKeeper can commit; "" if there is none.
func (n Network) Leading(ctx context.Context, servers string) string {
	leading := concurrent.Map(strings.Split(servers, ","), func(addr string) string {
		addr = strings.TrimSpace(addr)
		if mode, _ := n.LeadingMode(ctx, addr); mode == "" { // a silent server is not known to lead
			return ""
		}
		return addr
	})
	return cmp.Or(leading...)
}
