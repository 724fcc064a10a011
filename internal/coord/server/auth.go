package server

import (
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha3"
	"crypto/sha512"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"hash"
	"net"
	"slices"
	"strings"

	"gopherwood/internal/coord/admission"
	"gopherwood/internal/coord/sasl"
	"gopherwood/internal/coord/state"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// The schemes with which a client can authenticate itself (ProviderRegistry).
const (
	schemeIP    = "ip"
	schemeSuper = tree.SchemeSuper

	schemeEnsemble = "ensemble"
)

var (
	errScheme            = errors.New("unknown scheme; digest, ip and x509 are supported, and SASL uses its own requests")
	errEnsemble          = errors.New("the client expects a different ensemble (ensembleAuthName)")
	errNoCertificate     = errors.New("the client presented no certificate, or one without a subject")
	errNoCredentials     = errors.New("no credentials")
	errTooManyIdentities = errors.New("too many or too long identities on one connection")
)

// authenticate is the identities that an auth request proves.
func (s *Server) authenticate(c *conn, r *wire.AuthPacket) ([]zk.ID, error) {
	switch r.Scheme {
	case schemeIP: // nothing to prove: every connection has its address
		return c.auth[:1], nil
	case state.SchemeX509: // proved in the TLS handshake
		if len(c.x509) == 0 {
			return nil, errNoCertificate
		}
		return c.x509, nil
	case schemeEnsemble: // proves nothing about the client: it wants to know whether it is at the right ensemble
		return nil, s.checkEnsemble(string(r.Auth))
	case state.SchemeDigest:
		if s.cfg.Security.NoDigest {
			return nil, errScheme
		}
		if r.Auth == nil {
			return nil, errNoCredentials
		}
		return s.cfg.digestIdentities(string(r.Auth)), nil
	}
	return nil, errScheme
}

// checkEnsemble says whether a client is at the ensemble that it looks for (EnsembleAuthenticationProvider).
func (s *Server) checkEnsemble(name string) error {
	switch {
	case len(s.cfg.EnsembleNames) == 0:
		return errScheme
	case name == "":
		s.stats.EnsembleSkip.Add(1)
	case slices.Contains(s.cfg.EnsembleNames, name):
		s.stats.EnsembleOK.Add(1)
	default:
		s.stats.EnsembleFail.Add(1)
		return errEnsemble
	}
	return nil
}

// digestIdentities is what "user:password" proves.
func (c *Config) digestIdentities(userPassword string) []zk.ID {
	id, _ := DigestID(userPassword, c.Security.DigestAlgorithm) // validate has checked the algorithm
	ids := []zk.ID{{Scheme: state.SchemeDigest, ID: id}}
	if c.SuperDigest != "" && id == c.SuperDigest {
		ids = append([]zk.ID{{Scheme: schemeSuper}}, ids...)
	}
	return ids
}

// DigestID is the id that an ACL of the scheme digest has for "user:password"; ok is false if the algorithm is unknown
// ("" is SHA1). It is ZooKeeper's DigestAuthenticationProvider.generateDigest.
func DigestID(userPassword, algorithm string) (id string, ok bool) {
	newHash, ok := digestAlgorithm(algorithm)
	if !ok {
		return "", false
	}
	user, _, _ := strings.Cut(userPassword, ":")
	h := newHash()
	h.Write([]byte(userPassword))
	return user + ":" + base64.StdEncoding.EncodeToString(h.Sum(nil)), true
}

// digestAlgorithm is a hash by the name that Java's MessageDigest has for it; "" is SHA1.
func digestAlgorithm(name string) (newHash func() hash.Hash, ok bool) {
	newHash, ok = map[string]func() hash.Hash{
		"": sha1.New, "SHA1": sha1.New, "SHA-1": sha1.New, "SHA": sha1.New, "MD5": md5.New, "SHA-224": sha256.New224, "SHA-256": sha256.New,
		"SHA-384": sha512.New384, "SHA-512": sha512.New, "SHA-512/224": sha512.New512_224, "SHA-512/256": sha512.New512_256,
		"SHA224": sha256.New224, "SHA256": sha256.New, "SHA384": sha512.New384, "SHA512": sha512.New,
		"SHA3-224": func() hash.Hash { return sha3.New224() }, "SHA3-256": func() hash.Hash { return sha3.New256() },
		"SHA3-384": func() hash.Hash { return sha3.New384() }, "SHA3-512": func() hash.Hash { return sha3.New512() },
	}[strings.ToUpper(name)]
	return newHash, ok
}

// addIdentities gives the connection what it has proved. Its reader calls it.
func (c *conn) addIdentities(ids []zk.ID) error {
	grown := slices.Clone(c.auth)
	for _, id := range ids {
		if !slices.Contains(grown, id) {
			grown = append(grown, id)
		}
	}
	if len(grown) > maxIdentities || identityBytes(grown) > maxIdentityBytes {
		return errTooManyIdentities
	}
	c.mu.Lock()
	c.auth = grown
	if c.sasl != nil {
		c.password = c.sasl.Password
	}
	c.mu.Unlock()
	if c.srv.Blocks.Covers(grown) {
		return admission.ErrBlocked
	}
	return nil
}

func identityBytes(ids []zk.ID) (n int) {
	for _, id := range ids {
		n += len(id.Scheme) + len(id.ID)
	}
	return n
}

// Identities is what somebody proves who comes by another way than a connection of the client protocol: by a secret of
// a scheme, or by the certificate of secured, which may be nil. ok is false if that is nothing.
func (s *Server) Identities(scheme, secret string, secured *tls.ConnectionState) (ids []zk.ID, ok bool) {
	switch scheme {
	case schemeIP: // its address is known already
		return nil, true
	case state.SchemeX509: // the certificate is the secret
		if secured != nil && len(secured.PeerCertificates) > 0 {
			ids = s.cfg.certificateIdentities(secured)
			return ids, len(ids) > 0
		}
	case state.SchemeDigest:
		if strings.Contains(secret, ":") && !s.cfg.Security.NoDigest {
			return s.cfg.digestIdentities(secret), true
		}
	}
	return nil, false
}

// People who come by another way than a client's connection, as to the console: the same rights, by the same
// identities.

// ServeConnAs is ServeConn for somebody whose identities are known, the address first.
func (s *Server) ServeConnAs(nc net.Conn, ids []zk.ID) {
	c := s.newConn(nc, nil)
	c.auth = ids
	s.admitConn(c)
}

// ErrNoPasswords is returned where SASL users have no passwords that this server knows.
var ErrNoPasswords = errors.New("this server has no SASL users with passwords (--sasl-users, --jaas)")

// mechanismOfTickets is Kerberos's, whose passwords only its own servers know.
const mechanismOfTickets = "GSSAPI"

// SASLIdentities is what a SASL user proves by a password.
func (s *Server) SASLIdentities(name, password string) ([]zk.ID, error) {
	mechanisms := slices.DeleteFunc(slices.Clone(s.saslMechanisms()), func(m sasl.Mechanism) bool { return m.Name() == mechanismOfTickets })
	if len(mechanisms) == 0 {
		return nil, ErrNoPasswords
	}
	client, err := sasl.NewClient(mechanisms[0].Name(), name, password)
	if err != nil {
		return nil, err
	}
	exchange := sasl.NewExchange(mechanisms)
	var token []byte
	for {
		if token, err = client.Step(token); err != nil {
			return nil, err
		}
		answer, user, err := exchange.Step(token)
		if err != nil {
			s.stats.AuthFails.Add(1)
			return nil, err
		}
		if user != "" {
			return s.cfg.Security.saslIdentities(user), nil
		}
		token = answer
	}
}

// sasl takes a client's token and answers it (ZooKeeperServer.processSasl). Like an auth request it acts at once:
// requests that are sent behind the last token have the identity, those before do not.
func (r *run) sasl(h *wire.RequestHeader, body []byte) error {
	var req wire.SASLToken
	if err := wire.Decode(body, &req); err != nil {
		return r.malformed(h, err)
	}
	c := r.c
	security := &c.srv.cfg.Security
	if len(security.SASL) == 0 {
		c.srv.noisy.warn("a client attempted SASL authentication, which is not configured on this server (--sasl-users, --jaas)", "client", c)
		r.answerSASL(h, zk.OK, nil, moreReplies)
		return nil
	}
	if c.sasl == nil {
		c.sasl = sasl.NewExchange(c.srv.saslMechanisms())
	}
	answer, user, err := c.sasl.Step(req.Token)
	if err == nil && user != "" {
		if err = c.addIdentities(security.saslIdentities(user)); err == nil {
			c.srv.noisy.info("client authenticated with SASL", "client", c, "session", hex(c.session), "user", user, "mechanism", c.sasl.Mechanism())
		}
	}
	if err != nil {
		r.failSASL(h, err)
		return nil
	}
	r.answerSASL(h, zk.OK, answer, moreReplies)
	return nil
}

// saslIdentities is what a SASL user has proved.
func (c *Security) saslIdentities(user string) []zk.ID {
	ids := []zk.ID{{Scheme: state.SchemeSASL, ID: user}}
	if c.AnySASLUser != "" {
		ids = append(ids, zk.ID{Scheme: schemeAnySASL, ID: c.AnySASLUser})
	}
	if slices.Contains(c.SuperUsers, user) {
		ids = append(ids, zk.ID{Scheme: schemeSuper})
	}
	return ids
}

// failSASL answers a token that proves nothing.
func (r *run) failSASL(h *wire.RequestHeader, err error) {
	c := r.c
	security := &c.srv.cfg.Security
	c.srv.stats.AuthFails.Add(1)
	required := slices.Contains(security.Enforce, state.SchemeSASL)
	if security.KeepFailedSASL && !required && !errors.Is(err, admission.ErrBlocked) {
		c.srv.noisy.warn("client SASL authentication failed; keeping the connection open (allowSaslFailedClients)", "client", c, "error", err)
		r.answerSASL(h, zk.OK, nil, moreReplies)
		return
	}
	c.srv.noisy.warn("client SASL authentication failed; closing the connection", "client", c, "error", err)
	code := zk.ErrAuthFailed
	if required {
		code = zk.ErrSessionClosedRequireSASL
	}
	r.answerSASL(h, code, nil, lastReply)
}

// answerSASL sends a token in its turn. There is one behind an error too: none.
func (r *run) answerSASL(h *wire.RequestHeader, code zk.Code, token []byte, f finality) {
	resp := wire.SASLToken{Token: token}
	r.decidedWith(h, code, resp.Append(nil), f)
}
