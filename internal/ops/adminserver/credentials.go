package adminserver

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"gopherwood/internal/server"
	"gopherwood/internal/state/tree"
	"gopherwood/zk"
)

// Authenticate returns a request's identities: its address first, then those of its certificate and of each Authorization
// header. Unlike Visitor it accepts SASL passwords, and fails for credentials that prove nothing.
func (o *Operator) Authenticate(r *http.Request) ([]zk.ID, error) {
	proved, err := o.proved(r)
	if err != nil {
		o.authFails.Add(1)
		return nil, err
	}
	certified, _ := o.srv.Identities("x509", "", r.TLS) // nil without a certificate
	return slices.Concat([]zk.ID{{Scheme: "ip", ID: o.host(r)}}, certified, proved), nil
}

// proved is the identities of all headers "Authorization: SCHEME SECRET". Its errors repeat nothing of a secret.
func (o *Operator) proved(r *http.Request) (all []zk.ID, err error) {
	headers := r.Header.Values("Authorization")
	if len(headers) > maxCredentials {
		return nil, fmt.Errorf("more than %d Authorization headers", maxCredentials)
	}
	for _, header := range headers {
		scheme, secret, _ := strings.Cut(header, " ")
		ids, ok := o.srv.Identities(scheme, secret, r.TLS)
		if name, password, found := strings.Cut(secret, ":"); scheme == "sasl" && found {
			if ids, err = o.passwords.check(o.srv, name, password); err != nil {
				return nil, fmt.Errorf("SASL authentication failed: %w", err)
			}
		} else if !ok {
			return nil, fmt.Errorf(`the Authorization header must be "digest USER:PASSWORD" (if that scheme is enabled), "sasl USER:PASSWORD", or "x509" with a client certificate`)
		}
		all = append(all, ids...)
	}
	return all, nil
}

// Admit returns ids with what the server adds to them, and whether a client with them could have a session. If the client
// port requires certificates (certified), a certificate, a SASL password or the superuser's is needed: other digests prove
// nothing.
func Admit(srv *server.Server, ids []zk.ID, certified bool) (entitled []zk.ID, admitted bool) {
	entitled, admitted = srv.Entitled(ids)
	return entitled, admitted && (!certified || slices.ContainsFunc(ids, func(id zk.ID) bool {
		return id.Scheme == "x509" || id.Scheme == "sasl" || id.Scheme == tree.SchemeSuper
	}))
}

// passwords checks SASL passwords. A check costs milliseconds, so they run one at a time, and a correct password is
// remembered briefly: a feed presents it with every request.
type passwords struct {
	hashing sync.Mutex

	mu      sync.Mutex // guards the rest
	correct map[[sha256.Size]byte][]zk.ID
	since   time.Time // when correct was last emptied
}

func (p *passwords) check(srv *server.Server, name, password string) ([]zk.ID, error) {
	key := sha256.Sum256([]byte(name + ":" + password))
	if ids := p.recall(key); ids != nil {
		return ids, nil
	}
	p.hashing.Lock()
	defer p.hashing.Unlock()
	ids, err := srv.SASLIdentities(name, password)
	if err == nil {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.correct[key] = ids
	}
	return ids, err
}

func (p *passwords) recall(key [sha256.Size]byte) []zk.ID {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.since) > passwordMemory || len(p.correct) > maxPasswords {
		p.correct, p.since = map[[sha256.Size]byte][]zk.ID{}, time.Now()
	}
	return p.correct[key]
}
