// Package peerauth is SASL between the servers of an ensemble, as ZooKeeper's quorum.auth.* settings configure it: with
// passwords, by SCRAM-SHA-256, or with Kerberos. Both authenticate the two sides to each other. Neither protects the
// traffic after the login; TLS does.
package peerauth

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"gopherwood/internal/coord/sasl"
	"gopherwood/internal/coord/sasl/krb5"
	"gopherwood/internal/engine/peer"
)

// Secrets are one reading of the JAAS file and its keytabs.
type Secrets struct {
	// How this server logs in: with Initiator, or else with a password.
	Initiator        *krb5.Initiator
	ServicePrincipal string // of the other servers; _HOST stands for the host in their server line
	User, Password   string

	// Who may log in here.
	Mechanisms []sasl.Mechanism
	Hosts      []string // whose Kerberos principals may, besides those of the current members

	// Resolver finds the real names of hosts, for kerberos.canonicalizeHostNames; nil: names count as they are listed.
	Resolver Resolver
}

// Credentials implements peer.Credentials with secrets that can be replaced.
type Credentials struct {
	secrets atomic.Pointer[Secrets]
	names   realNames
}

// Set applies to later logins. The secrets must not change afterwards.
func (c *Credentials) Set(s *Secrets) {
	if old := c.secrets.Load(); old != nil {
		krb5.KeepReplays(old.Mechanisms, s.Mechanisms)
	}
	c.secrets.Store(s)
}

// Initiate implements peer.Credentials.
func (c *Credentials) Initiate(ctx context.Context, host string) (peer.Initiator, error) {
	s := c.secrets.Load()
	if s.Initiator != nil {
		principal := strings.Replace(s.ServicePrincipal, "/_HOST", "/"+c.names.of(ctx, s.Resolver, host), 1)
		return s.Initiator.Start(ctx, krb5.Target{Host: host, Principal: principal})
	}
	client, err := sasl.NewClient("SCRAM-SHA-256", s.User, s.Password)
	return passwordLogin{client}, err
}

type passwordLogin struct{ *sasl.Client }

// Refused implements peer.Initiator. Nothing is cached.
func (passwordLogin) Refused() {}

// Accept implements peer.Credentials.
func (c *Credentials) Accept(members []string) peer.Acceptor {
	s := c.secrets.Load()
	return &acceptor{sasl.NewExchange(s.Mechanisms), func(host string) bool {
		return c.names.includes(s.Resolver, slices.Concat(members, s.Hosts), host)
	}}
}

// acceptor admits any user with a password, but of a realm's principals only the services on the ensemble's hosts
// (SaslQuorumServerCallbackHandler).
type acceptor struct {
	exchange *sasl.Exchange
	isMember func(host string) bool
}

// Step implements peer.Acceptor.
func (a *acceptor) Step(token []byte) (answer []byte, user string, err error) {
	answer, user, err = a.exchange.Step(token)
	if user == "" || a.exchange.Mechanism() != krb5.Name {
		return answer, user, err
	}
	if parts := strings.FieldsFunc(user, func(r rune) bool { return r == '/' || r == '@' }); len(parts) != 3 || !a.isMember(canonical(parts[1])) {
		return nil, "", fmt.Errorf("the principal %q is not SERVICE/HOST@REALM with a host from the server list", user)
	}
	return answer, user, nil
}

func canonical(host string) string { return strings.ToLower(strings.TrimSuffix(host, ".")) }

// Resolver looks up names and addresses. *net.Resolver is one.
type Resolver interface {
	LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error)
	LookupAddr(ctx context.Context, addr string) ([]string, error)
}

// realNames finds the names behind the aliases and addresses in server lines. Any goroutine may use it.
type realNames struct {
	last sync.Map // by host, for when DNS fails; it has only hosts from server lines
}

// of returns the name that the reverse lookup of host's first address gives, if that name resolves to the same address.
// IPv4 goes first, as in Java. Failing that, it returns the last name that was found, or host. r may be nil.
func (n *realNames) of(ctx context.Context, r Resolver, host string) string {
	if r == nil {
		return canonical(host)
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	if addrs := addressesOf(ctx, r, host); len(addrs) > 0 {
		addr := addrs[max(slices.IndexFunc(addrs, netip.Addr.Is4), 0)]
		names, _ := r.LookupAddr(ctx, addr.String()) // an error means no name
		if len(names) > 0 && slices.Contains(addressesOf(ctx, r, names[0]), addr) {
			n.last.Store(host, names[0])
		}
	}
	if name, ok := n.last.Load(host); ok {
		host = name.(string)
	}
	return canonical(host)
}

// includes reports whether name is one of hosts, or the real name of one. A slow lookup does not delay another's match.
func (n *realNames) includes(r Resolver, hosts []string, name string) bool {
	if listed := slices.ContainsFunc(hosts, func(h string) bool { return canonical(h) == name }); listed || r == nil {
		return listed
	}
	ctx, found := context.WithCancel(context.Background())
	defer found()
	var wg sync.WaitGroup
	for _, host := range slices.Compact(slices.Sorted(slices.Values(hosts))) {
		wg.Go(func() {
			if n.of(ctx, r, host) == name {
				found()
			}
		})
	}
	wg.Wait()
	return ctx.Err() != nil
}

func addressesOf(ctx context.Context, r Resolver, host string) []netip.Addr {
	addrs, _ := r.LookupNetIP(ctx, "ip", host) // an error means no address
	for i := range addrs {
		addrs[i] = addrs[i].Unmap()
	}
	return addrs
}
