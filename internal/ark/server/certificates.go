package server

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/platform/certs"
	"gopherwood/internal/platform/concurrent"
)

// vetTimeout bounds the connections with which changed certificates are tried.
const vetTimeout = 5 * time.Second

// vetCertificates refuses changed files with a certificate that others would not accept from this server, or with which
// it would no longer reach a quorum of the metadata servers. It tries them on new connections.
// Files that do no worse than the present ones are accepted.
func vetCertificates(ctx context.Context, s *Server, present, candidate *certs.Source) error {
	if err := checkOwn(candidate, s.cfg.Addr); err != nil && checkOwn(present, s.cfg.Addr) == nil {
		return err
	}
	addrs := s.router.Identity().Masters
	reached := countReached(ctx, s, addrs, candidate)
	if 2*reached > len(addrs) || reached >= countReached(ctx, s, addrs, present) {
		return nil
	}
	return fmt.Errorf("with the changed files it would reach only %d of %d metadata servers; to replace a CA, first "+
		"add the new one on all servers, then replace the certificates, and remove the old one last",
		reached, len(addrs))
}

// countReached counts the metadata servers that a source can connect to. This server would present the same files.
func countReached(ctx context.Context, s *Server, addrs []string, source *certs.Source) int {
	ctx, cancel := context.WithTimeout(ctx, vetTimeout)
	defer cancel()
	var reached atomic.Int32
	concurrent.Each(len(addrs), len(addrs), func(i int) {
		link := wire.NewLink(addrs[i], &wire.Dialer{TLS: source, Dial: s.cfg.Env.Dial})
		defer link.Close()
		own := s.master != nil && (addrs[i] == s.cfg.Addr || addrs[i] == s.cfg.Masters[s.cfg.ID])
		if (own && source.TrustsItself()) || (!own && link.Ping(ctx) == nil) {
			reached.Add(1)
		}
	})
	return int(reached.Load())
}

// checkOwn returns why a source's certificate does not suit the server at an address.
func checkOwn(source *certs.Source, addr string) error {
	host, _, _ := net.SplitHostPort(addr) // it has been validated
	if err := source.CheckOwn(host); err != nil {
		return err
	}
	self := wire.NewPeer(addr, []*x509.Certificate{source.Own()})
	return self.Require(wire.RoleServer)
}

// certificateProblems returns what is wrong with the certificates of the server at an address. source may be nil.
func certificateProblems(source *certs.Source, addr string) (all []wire.CertificateProblem) {
	if source == nil {
		return nil
	}
	for _, problem := range certs.Problems(certs.Expiries(source), time.Now()) {
		all = append(all, wire.CertificateProblem(problem))
	}
	if err := checkOwn(source, addr); errors.Is(err, certs.ErrWrongHost) {
		all = append(all, wire.CertificateProblem{Text: wire.Unusable + err.Error(), Fatal: true})
	}
	if err := source.Refused(); err != nil {
		all = append(all, wire.CertificateProblem{Text: wire.RefusedReload + err.Error()})
	}
	return all
}

// CheckCertificate reads a configuration's TLS files, and returns why others would not accept them from its server.
func CheckCertificate(cfg Config) error {
	if cfg.TLS == nil {
		return nil
	}
	source, err := wire.Certs(cfg.TLS.CertFile, cfg.TLS.KeyFile, cfg.TLS.CAFile, cfg.Logger)
	if err != nil {
		return err
	}
	defer source.Close()
	if !source.TrustsItself() {
		return errors.New("no CA in the CA file has signed the certificate")
	}
	return checkOwn(source, cmp.Or(cfg.Addr, cfg.Masters[cfg.ID]))
}
