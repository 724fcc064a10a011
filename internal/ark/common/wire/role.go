package wire

import (
	"crypto/x509"
	"net/url"
	"slices"
	"strings"

	"gopherwood/internal/platform/certs"
)

// Role is what a certificate allows. Each role includes those before it.
type Role uint8

// The roles. A peer without one may do everything, unless the cluster requires roles.
const (
	NoRole Role = iota
	RoleReader
	RoleWriter
	RoleAdmin
	RoleServer
)

var roleNames = []string{"", "reader", "writer", "admin", "server"}

// RolePrefix and a role's name make the organizational unit by which a certificate has that role.
const RolePrefix = "ark:"

// String returns the role's name; it is empty for NoRole.
func (r Role) String() string { return roleNames[min(r, RoleServer)] }

// RoleOf returns the lowest role that a certificate names. A misspelled one counts as RoleReader, and so does not give full access.
func RoleOf(c *x509.Certificate) (role Role) {
	for _, unit := range c.Subject.OrganizationalUnit {
		if name, ok := strings.CutPrefix(unit, RolePrefix); ok {
			if one := Role(max(slices.Index(roleNames, name), int(RoleReader))); role == NoRole || one < role {
				role = one
			}
		}
	}
	return role
}

// Peer is the other end of a connection, as a server sees it.
type Peer struct {
	Address     string `cbor:"1,keyasint,omitempty"` // without the port
	Certificate string `cbor:"2,keyasint,omitempty"` // its common name, or else its subject; empty without TLS
	Role        Role   `cbor:"3,keyasint,omitempty"`
	Key         string `cbor:"4,keyasint,omitempty"` // see certs.KeyID
}

// NewPeer describes who has connected from host:port with a verified chain of certificates, which may be empty.
func NewPeer(addr string, chain []*x509.Certificate) Peer {
	p := Peer{Address: (&url.URL{Host: addr}).Hostname()}
	if len(chain) > 0 {
		if p.Certificate, p.Role = chain[0].Subject.CommonName, RoleOf(chain[0]); p.Certificate == "" {
			p.Certificate = certs.Subject(chain[0])
		}
		p.Certificate, p.Key = p.Certificate[:min(len(p.Certificate), MaxLabel)], certs.KeyID(chain[0])
	}
	return p
}

// String names the peer for a log.
func (p Peer) String() string {
	if p.Certificate == "" {
		return p.Address
	}
	return p.Certificate + " at " + p.Address
}

// Require refuses a peer whose role is too low. One without a role passes.
func (p *Peer) Require(need Role) error {
	if p.Role != NoRole && p.Role < need {
		return Refused(Forbidden, "permission denied: this needs a certificate with the role %s, and %s has the role %s", need, p.Certificate, p.Role)
	}
	return nil
}

// ErrNoRole refuses a certificate without a role in a cluster that requires roles.
var ErrNoRole = Refused(Forbidden, "permission denied: the cluster requires a certificate with a role; an administrator can make one with gopherwood ark certs")

// ErrDenied refuses a certificate that an operator has denied.
var ErrDenied = Refused(Forbidden, "permission denied: an operator has denied this certificate; ask for a new one")
