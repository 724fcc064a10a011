package ops

import (
	"context"
	"fmt"
	"net"
	"net/http"

	"gopherwood/history"
	"gopherwood/internal/coord/daemon"
	"gopherwood/internal/sim/bubble"
	"gopherwood/replica/admin"
)

// The superuser of all servers.
const (
	superUser     = "super:secret"
	authorization = "digest " + superUser
)

func adminPort(id uint16) daemon.Address {
	return daemon.Address{Host: fmt.Sprintf("s%d.test", id), Port: 8080}
}

// httpOver returns an HTTP client on the simulated network. It keeps no idle connections.
func httpOver(sockets *bubble.Endpoint) *http.Client {
	dial := func(ctx context.Context, _, addr string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, requestTimeout) // it outlives its request
		defer cancel()
		return sockets.Dial(ctx, addr)
	}
	return &http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}
}

func adminClients(sockets *bubble.Endpoint, ids []uint16) (all []*admin.Client) {
	over := httpOver(sockets)
	for _, id := range ids {
		all = append(all, &admin.Client{Addr: adminPort(id).String(), Authorization: authorization, HTTP: over})
	}
	return all
}

// historyClient reads the members' history. archive may be nil.
func (op *operator) historyClient(archive history.Source) *history.Client {
	var addrs []string
	for _, id := range op.members.ids() {
		addrs = append(addrs, adminPort(id).String())
	}
	h, err := history.New(addrs, history.Options{
		Authorization: []string{authorization}, HTTP: httpOver(op.terminal), Timeout: requestTimeout, Archive: archive,
	})
	op.Must(err, "configure a history client")
	return h
}
