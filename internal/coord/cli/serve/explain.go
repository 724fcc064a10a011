package serve

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"syscall"

	"gopherwood/internal/coord/daemon"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/vfs"
)

// explain rewords an error of package daemon as one sentence that names the flag, the key and what can be done. It also
// decides the exit code.
func (s *settings) explain(err error) error {
	switch e := err.(type) { // not errors.As: the text around a wrapped error must not be lost
	case *daemon.PortError:
		return explainPort(e)
	case *daemon.SetupError:
		return s.explainSetup(e)
	}
	return err
}

// portSettings are the flag and the key that set each port.
var portSettings = map[daemon.PortKind]string{
	daemon.ClientPort:       "--client-port (clientPort)",
	daemon.SecureClientPort: "--secure-client-port (secureClientPort)",
	daemon.AdminPort:        "--admin-port (admin.serverPort)",
	daemon.MetricsPort:      "--config (metricsProvider.httpPort)",
}

func explainPort(e *daemon.PortError) error {
	setting, port := portSettings[e.Kind], e.Address.Port
	switch {
	case errors.Is(e, syscall.EADDRINUSE):
		return fmt.Errorf("port %d is in use by another process; stop it, or give another port with %s", port, setting)
	case errors.Is(e, syscall.EACCES):
		return cliutil.Usagef("permission denied for port %d; use 1024 or above with %s, or grant CAP_NET_BIND_SERVICE", port, setting)
	case errors.Is(e, syscall.EADDRNOTAVAIL):
		return cliutil.Usagef("%s is not an address of this machine; correct the interface for %s", e.Address.Host, setting)
	}
	return cliutil.Usagef("%s: %v", setting, e.Err)
}

func (s *settings) explainSetup(e *daemon.SetupError) error {
	switch e.Part {
	case daemon.PartBacklog:
		return cliutil.Usagef("clientPortListenBacklog=%d: %v; remove it", s.file.Backlog, e.Err)
	case daemon.PartAuditLog:
		return cliutil.Usagef("the audit log (--audit-log, audit.enable): %w", e.Err)
	case daemon.PartDNSZones:
		return cliutil.Usagef("--dns-zone: %w", e.Err)
	case daemon.PartDNSPort:
		return cliutil.Usagef("cannot bind the DNS port (--dns-port, --dns-address): %w", e.Err)
	case daemon.PartReplica:
		return s.explainStart(e.Err)
	}
	return cliutil.UsageError{Err: e.Err}
}

// explainStart turns what replica says into a sentence for whoever starts a server.
func (s *settings) explainStart(err error) error {
	if locked, ok := errors.AsType[*vfs.LockedError](err); ok {
		return fmt.Errorf("the data directory %s is in use by another Gopherwood (%s); stop it, or give another directory with --data-dir (dataDir)",
			s.dataDir, cmp.Or(locked.Owner, "owner unknown"))
	}
	if unknown, ok := errors.AsType[*net.DNSError](err); ok {
		return fmt.Errorf("cannot resolve this server's host name %s; correct DNS, /etc/hosts or server.%d, or retry indefinitely with electionPortBindRetry=0", unknown.Name, s.id)
	}
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return fmt.Errorf("the peer port %s is in use by another process; stop it, or change this server's address on all servers", s.peerAddr())
	case errors.Is(err, syscall.EROFS):
		return fmt.Errorf("the disk of the data directory %s is read-only; remount it read-write, or give another directory with --data-dir (dataDir): %w", s.dataDir, err)
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("this user may not write to the data directory %s; change its owner, or give another directory with --data-dir (dataDir): %w", s.dataDir, err)
	case errors.Is(err, syscall.ENOSPC):
		return fmt.Errorf("the disk of the data directory %s is full; free space, or give another directory with --data-dir (dataDir): %w", s.dataDir, err)
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return cliutil.Usagef("%s is not an address of this machine; correct --id or --peers (server.%d), or give --peer-listen", s.peerAddr(), s.id)
	}
	return err
}

func (s *settings) peerAddr() string {
	if s.peerListen != "" {
		return s.peerListen
	}
	if self := s.self(); self != nil {
		return self.PeerAddr
	}
	return ""
}
