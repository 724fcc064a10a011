package server

import (
	"crypto/x509"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
)

// roles has the lowest role for every wire.Kind. Commands also need the role of their operation; see package state.
var roles = map[wire.Kind]wire.Role{
	wire.KindQuery:   wire.RoleReader,
	wire.KindLookups: wire.RoleReader,
	wire.KindCommand: wire.RoleReader,
	wire.KindWatch:   wire.RoleReader,
	wire.KindStatus:  wire.RoleReader,
	wire.KindStatFS:  wire.RoleReader,
	wire.KindTrash:   wire.RoleReader,
	wire.KindQuotas:  wire.RoleReader,
	wire.KindClients: wire.RoleReader,
	wire.KindLeases:  wire.RoleReader,
	wire.KindObserve: wire.RoleReader,
	wire.KindRead:    wire.RoleReader,
	wire.KindReads:   wire.RoleReader,

	wire.KindRenew: wire.RoleWriter,
	wire.KindWrite: wire.RoleWriter,
	wire.KindTrim:  wire.RoleWriter,

	wire.KindCheck:  wire.RoleAdmin,
	wire.KindManage: wire.RoleAdmin,

	wire.KindHeartbeat: wire.RoleServer,
	wire.KindForward:   wire.RoleServer,
	wire.KindPurge:     wire.RoleServer,
	wire.KindList:      wire.RoleServer,
	wire.KindFetch:     wire.RoleServer,
	wire.KindRelease:   wire.RoleServer,
	wire.KindIdentify:  wire.RoleServer,
	wire.KindBackup:    wire.RoleServer,
	wire.KindCopy:      wire.RoleServer,
	wire.KindRelay:     wire.RoleServer,
}

func (s *Server) authorizeRequest(r *wire.Request) error {
	need, known := roles[r.Kind]
	if !known {
		return wire.Refused(wire.Unknown, "this server does not support request %d; is the client a newer version?", r.Kind)
	}
	return s.Authorize(r.Peer, need)
}

// Authorize refuses a peer whose certificate is denied, or lacks a role. Without TLS, everybody has all roles.
func (s *Server) Authorize(p *wire.Peer, need wire.Role) error {
	if s.source != nil && s.source.Denies(p.Key) {
		return wire.ErrDenied
	}
	if p.Role != wire.NoRole || s.cfg.TLS == nil {
		return p.Require(need)
	}
	if s.needsRoles.Load() {
		return wire.ErrNoRole
	}
	if s.storage.Load() != nil && s.Cluster().Rev == 0 {
		return wire.Refused(wire.NotReady, "server %d is starting", s.cfg.ID)
	}
	return nil
}

// enforce is storage.AccessKeeper.Enforce.
func (s *Server) enforce(a topology.Access) {
	s.needsRoles.Store(a.Roles)
	keys := (&topology.Denials{List: a.Denied}).Keys()
	for _, source := range s.Certificates() {
		source.Deny(keys)
	}
}

// authorizeMember checks the certificate of a Raft connection.
func (s *Server) authorizeMember(chain []*x509.Certificate) error {
	p := wire.NewPeer("", chain)
	if s.members.Denies(p.Key) {
		return wire.ErrDenied
	}
	if p.Role == wire.NoRole && s.needsRoles.Load() {
		return wire.ErrNoRole
	}
	return p.Require(wire.RoleServer)
}
