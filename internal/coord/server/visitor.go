package server

import (
	"errors"
	"net"
	"slices"

	"gopherwood/internal/coord/sasl"
	"gopherwood/zk"
)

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
