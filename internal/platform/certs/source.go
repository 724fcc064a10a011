package certs

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/filewatch"
)

// Options say what a Source works with. Open copies it.
type Options struct {
	// Name is what the material is for ("clients", "members"), for the log.
	Name string
	// Key holds our own certificate chain and its private key. It is needed to accept connections.
	Key Store
	// Trust holds the authorities that others' certificates have to come from. Without it, servers that are dialled are
	// checked against the system's authorities, and to accept connections ClientAuth has to be ClientAuthNone.
	Trust Store
	// KeyStores reads files that are not plain PEM. Nil: there must be none.
	KeyStores KeyStores
	// ClientAuth is whether those that connect show a certificate. Zero: they have to.
	ClientAuth ClientAuth
	// ClientAuthSetting is what that is called where it was set, for errors.
	ClientAuthSetting string
	Versions          Versions
	Suites            Suites
	// AnyServerName: the certificate of a server that is dialled need not name it.
	AnyServerName bool
	// CommonNames: a certificate without alternative names names its host by its subject's common name, as ZooKeeper's guide
	// makes them (ZKHostnameVerifier).
	CommonNames bool
	// CheckClientName: the certificate of a client has to name the host that it connects from; see
	// Source.CheckClientName.
	CheckClientName bool
	// ReverseDNS lets CheckClientName look up the names of a client's address.
	ReverseDNS bool
	// Fixed: the files are not watched (client.certReload=false); only Reload reads them again.
	Fixed bool
	// DialOnly: no connections are accepted, so that there need not be a key.
	DialOnly bool
	// Revoke: connections end when the other side's CA is no longer trusted, or its key is denied; see Source.Deny.
	Revoke bool
	// Log is told of changes. Nil: slog.Default().
	Log *slog.Logger
}

// validate says what is missing, in a sentence that names the setting.
func (o *Options) validate() error {
	switch {
	case !o.DialOnly && !o.Key.given():
		return fmt.Errorf("%s is missing; TLS needs it to name a file with a certificate and its private key", o.Key.Setting)
	case !o.DialOnly && !o.Trust.given() && o.ClientAuth != ClientAuthNone:
		return fmt.Errorf("%s is missing; it specifies the CAs that must have signed the other side's certificate (or set %s to none)",
			o.Trust.Setting, o.ClientAuthSetting)
	}
	return nil
}

// Source is key material that follows its files. Any goroutine may use it.
type Source struct {
	// constant
	opts  Options
	log   *slog.Logger
	files []string

	material atomic.Pointer[material]
	live     liveConns
	vet      atomic.Pointer[Vet]
	refused  atomic.Pointer[refusal] // of the present files; nil if they are in use

	loading sync.Mutex       // held while the files are read
	stamps  filewatch.Stamps // guarded by loading

	stop func() // ends the watcher
}

// material is what one reading of the files gave. It is never changed.
type material struct {
	server   *tls.Config // nil for DialOnly
	client   *tls.Config
	expiries []Expiry
	chain    []*x509.Certificate // its own
	trusted  []*x509.Certificate
}

// Open reads the files. The error is one sentence that names the setting, the file and the remedy.
func Open(o Options) (*Source, error) {
	if err := o.validate(); err != nil {
		return nil, err
	}
	o.Log = cmp.Or(o.Log, slog.Default())
	if o.KeyStores == nil {
		o.KeyStores = onlyPEM{}
	}
	s := &Source{opts: o, log: o.Log, stop: func() {}, live: liveConns{told: make(map[string]bool)}}
	s.files = slices.Compact(slices.Sorted(slices.Values(append(o.Key.files(), o.Trust.files()...))))
	s.stamps.Add(s.files...)
	m, err := s.load(nil)
	if err != nil {
		return nil, err
	}
	s.material.Store(m)
	if len(o.Suites.Skipped) > 0 {
		s.log.Warn("TLS: some of the configured cipher suites are not supported, and are ignored", "for", o.Name, "suites", o.Suites.Skipped)
	}
	return s, nil
}

// Watch starts the goroutine that reads the files again when they change, until Close. The owner calls it once,
// before it shares the source.
func (s *Source) Watch() {
	if !s.opts.Fixed && len(s.files) > 0 {
		s.stop = concurrent.Start(s.watch)
	}
}

// Close ends the watching. The material stays usable. It is idempotent.
func (s *Source) Close() { s.stop() }

func (s *Source) watch(ctx context.Context) {
	daily := time.Tick(expiryWarnEvery)
	for {
		select {
		case <-daily:
			s.warnOfExpiries(s.material.Load())
		case <-concurrent.NextTick(WatchInterval):
			s.refresh()
			s.endDenied()
		case <-ctx.Done():
			return
		}
	}
}

// refresh reads the files if they have changed since they were read last. What cannot be used is told once, until the
// files change again: whoever replaces two files one after the other has a pair in between that does not fit.
func (s *Source) refresh() {
	s.loading.Lock()
	defer s.loading.Unlock()
	changed, refused := s.stamps.Changed(), s.refused.Load()
	if !changed && (refused == nil || time.Since(refused.at) < vetAgain) {
		return
	}
	if err := s.reloadLocked(); err != nil && changed {
		s.log.Error("TLS: the changed files cannot be used; keeping the previous certificates", "for", s.opts.Name, "error", err)
	}
}

// Reload reads the files now, even if they look unchanged or are Fixed. After an error the previous material stays.
func (s *Source) Reload() error {
	s.loading.Lock()
	defer s.loading.Unlock()
	return s.reloadLocked()
}

func (s *Source) reloadLocked() error {
	s.stamps = nil
	s.stamps.Add(s.files...)
	m, err := s.load(nil)
	if err == nil {
		if err = s.approve(m); err != nil {
			s.adoptCertificate(m)
		}
	}
	if err != nil {
		if s.vet.Load() != nil {
			s.refused.Store(&refusal{err, time.Now()})
		}
		return err
	}
	s.refused.Store(nil)
	s.material.Store(m)
	s.log.Info("TLS: certificates reloaded; new connections use them", append([]any{"for", s.opts.Name}, m.describe()...)...)
	s.endConns(s.check)
	return nil
}

// Name is Options.Name.
func (s *Source) Name() string { return s.opts.Name }

// load reads the files and makes the configurations. If cas is not nil, its CAs replace those of the files.
func (s *Source) load(cas *material) (*material, error) {
	o := &s.opts
	var own []tls.Certificate
	var chain, trusted []*x509.Certificate
	if o.Key.given() {
		pair, err := o.Key.pair(o.KeyStores)
		if err != nil {
			return nil, err
		}
		own = append(own, pair)
		if chain, err = x509.ParseCertificates(slices.Concat(pair.Certificate...)); err != nil {
			return nil, err
		}
		s.warnOfValidity(pair.Leaf)
	}
	var roots *x509.CertPool
	if cas != nil {
		roots, trusted = cas.client.RootCAs, cas.trusted
	} else if o.Trust.given() {
		var err error
		if trusted, err = o.Trust.authorities(o.KeyStores); err != nil {
			return nil, err
		}
		roots = poolOf(trusted)
	}
	m := &material{
		client: &tls.Config{Certificates: own, RootCAs: roots}, chain: chain, trusted: trusted,
		expiries: expiriesOf(o, chain, trusted),
	}
	if err := o.Suites.apply(m.client, o.Versions); err != nil {
		return nil, err
	}
	if len(own) > 0 { // shown to whoever asks, so that one that is not accepted is told apart from none
		m.client.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &own[0], nil }
	}
	if o.AnyServerName {
		m.client.InsecureSkipVerify = true // replaced by:
		m.client.VerifyConnection = verifyChain(roots, x509.ExtKeyUsageServerAuth)
	}
	if o.DialOnly {
		return m, nil
	}
	s.warnOfExpiries(m)
	m.server = &tls.Config{
		Certificates: own, ClientCAs: roots, ClientAuth: clientAuthTypes[o.ClientAuth],
		DynamicRecordSizingDisabled: true, // the small records at a connection's start would each be a system call
	}
	return m, o.Suites.apply(m.server, o.Versions)
}

var clientAuthTypes = [...]tls.ClientAuthType{
	ClientAuthNeed: tls.RequireAndVerifyClientCert,
	ClientAuthWant: tls.VerifyClientCertIfGiven,
	ClientAuthNone: tls.NoClientCert,
}

// verifyChain is the check of a certificate without that of its name.
func verifyChain(roots *x509.CertPool, usage x509.ExtKeyUsage) func(tls.ConnectionState) error {
	return func(state tls.ConnectionState) error {
		if len(state.PeerCertificates) == 0 {
			return errors.New("the server presented no certificate")
		}
		intermediates := poolOf(state.PeerCertificates[1:])
		o := x509.VerifyOptions{Roots: roots, Intermediates: intermediates, KeyUsages: []x509.ExtKeyUsage{usage}}
		if _, err := state.PeerCertificates[0].Verify(o); err != nil {
			return &tls.CertificateVerificationError{UnverifiedCertificates: state.PeerCertificates, Err: err}
		}
		return nil
	}
}

func poolOf(all []*x509.Certificate) *x509.CertPool {
	pool := x509.NewCertPool()
	for _, c := range all {
		pool.AddCert(c)
	}
	return pool
}

func (s *Source) warnOfExpiries(m *material) {
	for _, p := range Problems(m.expiries, time.Now()) {
		s.log.Warn("TLS: "+p.Text+"; renew it", "for", s.opts.Name)
	}
}

func (s *Source) warnOfValidity(c *x509.Certificate) {
	switch now := time.Now(); {
	case now.After(c.NotAfter):
		s.log.Warn("TLS: this server's certificate has expired; others will refuse it", "for", s.opts.Name, "subject", Subject(c), "until", c.NotAfter)
	case now.Before(c.NotBefore):
		s.log.Warn("TLS: this server's certificate is not valid yet; others will refuse it", "for", s.opts.Name, "subject", Subject(c), "from", c.NotBefore)
	}
}

// describe is the material in a log line.
func (m *material) describe() []any {
	leaf := m.leaf()
	if leaf == nil {
		return nil
	}
	return []any{"subject", Subject(leaf), "until", leaf.NotAfter.UTC().Format(time.RFC3339), "serial", leaf.SerialNumber.Text(16)}
}

// Conn is a TLS connection whose Close closes what is beneath it at once. (tls.Conn's own would first send an alert,
// and wait for a peer that does not read.) Its handshake is made by the first Read or Write, or by Handshake.
type Conn struct {
	*tls.Conn
	under   net.Conn
	source  *Source
	dialled bool
}

// Close closes the connection beneath.
func (c *Conn) Close() error { return c.under.Close() }

// Server is the accepting side of TLS on nc.
func (s *Source) Server(nc net.Conn) *Conn {
	return &Conn{tls.Server(nc, s.material.Load().server), nc, s, false}
}

// Client is the dialling side of TLS on nc, to host, which is a name or an address without its port.
func (s *Source) Client(nc net.Conn, host string) *Conn {
	config := s.material.Load().client.Clone()
	config.ServerName = host
	if s.opts.CommonNames && !s.opts.AnyServerName {
		chain := verifyChain(config.RootCAs, x509.ExtKeyUsageServerAuth)
		config.InsecureSkipVerify = true // replaced by:
		config.VerifyConnection = func(state tls.ConnectionState) error {
			if err := chain(state); err != nil {
				return err
			}
			if err := s.names(state.PeerCertificates[0], host); err != nil {
				return &tls.CertificateVerificationError{UnverifiedCertificates: state.PeerCertificates, Err: err}
			}
			return nil
		}
	}
	return &Conn{tls.Client(nc, config), nc, s, true}
}

// ServerConfig is a configuration for those who accept by themselves. It follows the files.
func (s *Source) ServerConfig() *tls.Config {
	return &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return s.material.Load().server, nil }}
}

// ClientConfig is the present configuration for those who dial by themselves; they set ServerName. It does not follow
// the files.
func (s *Source) ClientConfig() *tls.Config { return s.material.Load().client.Clone() }

// ClientAuth is whether those that connect show a certificate.
func (s *Source) ClientAuth() ClientAuth { return s.opts.ClientAuth }

// names returns an error unless a certificate names a host.
func (s *Source) names(leaf *x509.Certificate, host string) error {
	if cn := leaf.Subject.CommonName; s.opts.CommonNames && len(leaf.DNSNames)+len(leaf.IPAddresses)+len(leaf.EmailAddresses)+len(leaf.URIs) == 0 {
		named := *leaf
		if ip := net.ParseIP(cn); ip != nil {
			named.IPAddresses = []net.IP{ip}
		} else {
			named.DNSNames = []string{cn}
		}
		leaf = &named
	}
	return leaf.VerifyHostname(host)
}

// CheckClientName returns an error unless the certificate of the client names the address that it connects from, one of
// the given hosts, or, with ReverseDNS, a name of that address (ZKTrustManager.performHostVerification). Nil without
// Options.CheckClientName. It may wait for DNS.
func (s *Source) CheckClientName(ctx context.Context, state tls.ConnectionState, remote net.Addr, hosts ...string) error {
	if !s.opts.CheckClientName || len(state.PeerCertificates) == 0 {
		return nil
	}
	leaf := state.PeerCertificates[0]
	address, _, err := net.SplitHostPort(remote.String())
	if err != nil {
		return err
	}
	for _, h := range append(hosts, address) {
		if s.names(leaf, h) == nil {
			return nil
		}
	}
	if s.opts.ReverseDNS {
		names, err := net.DefaultResolver.LookupAddr(ctx, address)
		if err != nil {
			return fmt.Errorf("its certificate (%s) is not valid for its address %s, and the reverse lookup failed: %w", Subject(leaf), address, err)
		}
		if slices.ContainsFunc(names, func(n string) bool { return s.names(leaf, n) == nil }) {
			return nil
		}
	}
	return fmt.Errorf("its certificate (%s) is valid for neither its address %s nor its host", Subject(leaf), address)
}

// VerifyClient returns an error unless Server would accept the certificate of a connection that was made to another port.
func (s *Source) VerifyClient(ctx context.Context, state tls.ConnectionState, remote net.Addr) error {
	if err := verifyChain(s.material.Load().server.ClientCAs, x509.ExtKeyUsageClientAuth)(state); err != nil {
		return err
	}
	return s.CheckClientName(ctx, state, remote)
}
