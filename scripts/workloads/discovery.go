package main

import (
	"fmt"
	"time"

	"github.com/miekg/dns"

	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// servicePath is the parent of the registered instances.
const servicePath = root + "/billing"

// A query is a way to ask DNS for the service.
type query struct {
	network    string
	name       string
	recordType uint16
}

var (
	addressesOverUDP = query{"udp", "billing.gopherwood.", dns.TypeA}
	servicesOverTCP  = query{"tcp", "_billing._tcp.gopherwood.", dns.TypeSRV}
)

// lookUp is the workload in which all clients ask one server for the n instances of a service. ZooKeeper has no DNS. It
// only lists the instances' names, without their addresses, which is the least that its clients must ask.
func lookUp(n int, q query) preparation {
	return func(f *fixture) (round, error) {
		if err := f.create([]string{servicePath}, nil); err != nil {
			return nil, err
		}
		if err := f.create(children(servicePath, n), curatorInstance); err != nil {
			return nil, err
		}
		if f.ensemble.isZooKeeper {
			return listInstances(f, n)
		}
		ask := func(int) error { return q.expectRecords(f.ensemble.dns, n) }
		return closedLoop(clients, 0, ask), awaitSuccess(func() error { return ask(0) })
	}
}

// curatorInstance returns a registration in the format of Curator's service discovery.
func curatorInstance(i int) []byte {
	const format = `{"name":"billing","id":"n%06d","address":"10.0.%d.%d","port":8080,"serviceType":"DYNAMIC"}`
	return fmt.Appendf(nil, format, i, i/250, i%250+1)
}

// expectRecords asks on a new socket, as resolvers do, and fails unless the answer has n records.
func (q query) expectRecords(server string, n int) error {
	client := &dns.Client{Net: q.network, Timeout: sessionTimeout}
	reply, _, err := client.Exchange(new(dns.Msg).SetQuestion(q.name, q.recordType), server)
	if err != nil {
		return err
	}
	return expectCount("DNS records", len(reply.Answer), n)
}

func listInstances(f *fixture, n int) (round, error) {
	var sessions []*session
	for range clients {
		opened, err := f.open(1, 0)
		if err != nil {
			return nil, err
		}
		sessions = append(sessions, opened...)
	}
	return closedLoop(clients, 0, func(client int) error {
		var names []string
		decode := func(d *wire.Decoder) { names = d.Strings(nil) }
		if err := sessions[client].call(zk.OpGetChildren, &wire.ReadRequest{Path: servicePath}, decode); err != nil {
			return err
		}
		return expectCount("children", len(names), n)
	}), nil
}

// awaitSuccess repeats a check until it passes, or returns its error after maxSettle.
func awaitSuccess(check func() error) error {
	end := time.Now().Add(maxSettle)
	for {
		if err := check(); err == nil || time.Now().After(end) {
			return err
		}
		time.Sleep(quietStep)
	}
}
