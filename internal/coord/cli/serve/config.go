package serve

import (
	"cmp"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/config"
	"gopherwood/internal/coord/daemon"
	"gopherwood/internal/coord/zoocfg"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/sock"
)

// load reads what the settings name, and logs what is odd about them. Call closeCertificates even if it fails.
func (s *settings) load(log *slog.Logger) (c daemon.Config, err error) {
	s.explainKeys(log)
	s.divideFiles(sock.FileLimit(), log)
	c = s.daemonConfig(log)
	if err = s.loadSecrets(&c, log); err == nil {
		c.Names, err = s.namesConfig(log)
	}
	return c, err
}

// daemonConfig adds what depends on several settings, except for what loadSecrets and namesConfig add.
func (s *settings) daemonConfig(log *slog.Logger) daemon.Config {
	c := s.Config.Config
	c.Explain, c.Log, c.AuditLog = s.explain, log, s.auditLog()
	c.Server.MinSessionTimeoutMs, c.Server.MaxSessionTimeoutMs = s.sessionTimeouts()
	c.Server.Unobserved = !s.Observe
	c.Operator.DirBytes, c.Operator.Hosts = dirBytes, s.adminHosts()
	c.Clients.NoPlain, c.Clients.Unified = !s.isPlain(), s.unified()
	c.History.Disabled = c.History.MaxAge == 0 || c.History.MaxBytes == 0
	c.Admin.AlsoPlain = s.adminMixed()
	c.Admin.HTTP.Required = s.given("admin-port") // otherwise the server starts without it, as ZooKeeper does
	c.Admin.Metrics.Required = s.Has("metricsProvider.httpPort")
	if s.Path != "" && !s.given("peers") && len(c.Server.Members) > 0 {
		c.File = &daemon.ConfigFile{Name: s.Path, Loaded: &s.ZooCfg, Reload: s.rereadServers}
	}
	return c
}

// rereadServers reads the server list again, unless a restart would refuse the configuration.
func (s *settings) rereadServers() (*zoocfg.Config, error) {
	c, err := config.LoadWith(s.Path, os.Getenv)
	if err != nil {
		return nil, err
	}
	return &c.ZooCfg, nil
}

// loadSecrets reads passwords, keytabs and certificates into c. Call closeCertificates even if it fails.
func (s *settings) loadSecrets(c *daemon.Config, log *slog.Logger) (err error) {
	c.Server.Security.Enforce = s.Auth.Enforced()
	if s.Auth.Enforce && len(c.Server.Security.Enforce) == 0 {
		return cliutil.Usagef("enforce.auth.enabled=true needs enforce.auth.schemes, such as sasl,x509")
	}
	if s.Server.Security.SkipACL {
		log.Warn("skipACL=yes: ACL checks are disabled")
	}
	if err = s.secrets.load(s, c, log); err != nil {
		return err
	}
	if c.Peers.TLS, err = s.memberMaterial(log); err != nil {
		return err
	}
	if c.Clients.TLS, err = s.clientMaterial(log); err != nil {
		return err
	}
	door, err := s.door(c.Peers.TLS, log)
	if err != nil {
		return err
	}
	if c.Door = *door; s.Follow != "" && door.Err != nil {
		return door.Err
	}
	c.Admin.TLS, err = s.adminMaterial(log)
	return err
}

// closeCertificates stops watching the certificate files.
func closeCertificates(c *daemon.Config) {
	for _, source := range c.Certificates() {
		if source != nil {
			source.Close()
		}
	}
}

// sessionTimeouts are two and twenty ticks, unless one that was given lies beyond the other's default.
func (s *settings) sessionTimeouts() (low, high int32) {
	tick := int32(s.Server.TickMs)
	high = cmp.Or(s.Server.MaxSessionTimeoutMs, max(20*tick, s.Server.MinSessionTimeoutMs))
	return cmp.Or(s.Server.MinSessionTimeoutMs, min(2*tick, high)), high
}

// dirBytes is the size of the files below a directory; those that vanish meanwhile are left out.
func dirBytes(dir string) (n int64) {
	_ = filepath.WalkDir(dir, func(_ string, e os.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return nil
		}
		if info, err := e.Info(); err == nil {
			n += info.Size()
		}
		return nil
	})
	return n
}

// adminHosts are the names under which the admin port answers.
func (s *settings) adminHosts() (h adminserver.Hosts) {
	own, _ := os.Hostname() // "": it has none
	h.Own = []string{own, hostOf(s.Clients.Advertise), s.Admin.HTTP.Host, s.Clients.Plain.Host}
	for _, m := range s.Server.Members {
		h.Own = append(h.Own, m.Host)
	}
	h.Listed = strings.FieldsFunc(s.AdminHosts, func(r rune) bool { return r == ',' || r == ' ' })
	return h
}
