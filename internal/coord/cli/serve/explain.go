package serve

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"syscall"

	"gopherwood/internal/coord/daemon"
	"gopherwood/internal/coord/zoocfg"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/vfs"
)

// explain rewords an error of package daemon as one sentence that names the flag, the key and what can be done. It also
// decides the exit code.
func (s *settings) explain(err error) error {
	e, ok := err.(*daemon.SetupError) // not errors.As: the text around a wrapped error must not be lost
	if !ok {
		return err
	}
	switch e.Part {
	case daemon.PartClientPort, daemon.PartSecurePort, daemon.PartAdminPort, daemon.PartMetricsPort:
		return explainPort(e)
	case daemon.PartBacklog:
		return cliutil.Usagef("clientPortListenBacklog=%d: %v; remove it", s.Clients.Backlog, e.Err)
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

// portSettings are the flag and the key that set each port.
var portSettings = map[daemon.Part]string{
	daemon.PartClientPort:  "--client-port (clientPort)",
	daemon.PartSecurePort:  "--secure-client-port (secureClientPort)",
	daemon.PartAdminPort:   "--admin-port (admin.serverPort)",
	daemon.PartMetricsPort: "--config (metricsProvider.httpPort)",
}

func explainPort(e *daemon.SetupError) error {
	setting, port := portSettings[e.Part], e.Address.Port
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

// explainStart turns what replica says into a sentence for whoever starts a server.
func (s *settings) explainStart(err error) error {
	if locked, ok := errors.AsType[*vfs.LockedError](err); ok {
		return fmt.Errorf("the data directory %s is in use by another Gopherwood (%s); stop it, or give another directory with --data-dir (dataDir)",
			s.DataDir, cmp.Or(locked.Owner, "owner unknown"))
	}
	if unknown, ok := errors.AsType[*net.DNSError](err); ok {
		return fmt.Errorf("cannot resolve this server's host name %s; correct DNS, /etc/hosts or server.%d, or retry indefinitely with electionPortBindRetry=0", unknown.Name, s.Server.ID)
	}
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return fmt.Errorf("the peer port %s is in use by another process; stop it, or change this server's address on all servers", s.PeerAddr())
	case errors.Is(err, syscall.EROFS):
		return fmt.Errorf("the disk of the data directory %s is read-only; remount it read-write, or give another directory with --data-dir (dataDir): %w", s.DataDir, err)
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("this user may not write to the data directory %s; change its owner, or give another directory with --data-dir (dataDir): %w", s.DataDir, err)
	case errors.Is(err, syscall.ENOSPC):
		return fmt.Errorf("the disk of the data directory %s is full; free space, or give another directory with --data-dir (dataDir): %w", s.DataDir, err)
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return cliutil.Usagef("%s is not an address of this machine; correct --id or --peers (server.%d), or give --peer-listen", s.PeerAddr(), s.Server.ID)
	}
	return err
}

// explainKeys names the lines of the configuration file, and the system properties of the environment, that do nothing or
// something else than they say. Only what somebody should change is a warning.
func (s *settings) explainKeys(log *slog.Logger) {
	cliutil.WarnOfVariables(os.Environ(), log)
	f := s.Config
	for _, text := range f.Warnings {
		log.Warn(text)
	}
	for _, mistake := range []error{f.TLS.ClientError, f.TLS.PeerError} {
		if mistake != nil {
			log.Warn("invalid TLS setting, fatal if TLS is enabled: " + mistake.Error())
		}
	}
	for _, key := range f.Unknown {
		log.Warn(key+" is an unknown key and is ignored (ZooKeeper would set it as a system property); correct or remove it", "key", key)
	}
	for _, key := range f.Ignored {
		why, remedy := zoocfg.Why(key)
		if remedy {
			log.Warn(why, "key", key)
		} else {
			log.Info(why, "key", key)
		}
	}
	if len(f.Properties) > 0 {
		log.Info("ignoring these system properties (-D) from the environment", "properties", f.Properties)
	}
}
