package serve

import (
	"cmp"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/daemon"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/coord/zoocfg"
	"gopherwood/internal/platform/sock"
)

// load reads what the settings name, and logs what is odd about them. Call closeCertificates even if it fails.
func (s *settings) load(log *slog.Logger) (c daemon.Config, err error) {
	s.explainKeys(log)
	s.budget.announce(s, sock.FileLimit(), log)
	c = s.daemonConfig(log)
	if err = s.loadSecrets(&c, log); err == nil {
		c.Names, err = s.namesConfig(log)
	}
	return c, err
}

// daemonConfig is the settings as package daemon wants them, except for what loadSecrets and namesConfig add.
func (s *settings) daemonConfig(log *slog.Logger) daemon.Config {
	f := s.file
	c := daemon.Config{
		Server: s.serverConfig(), Operator: s.operatorConfig(), Admin: s.adminConfig(),
		DataDir: s.dataDir, LogDir: s.logDir, BufferedLog: s.buffered, SnapshotBytes: f.SnapshotBytes, RetainSnapshots: f.RetainSnapshots,
		AuditLog: s.auditLog(), AuditBytes: cmp.Or(s.identities.auditBytes, f.Security.AuditBytes),
		InitLimit: f.InitLimit, SyncLimit: f.SyncLimit, ElectionTimeout: s.election, Follow: s.follow,
		EnsembleName: s.ensemble, LeaderPriority: s.priority,
		Clients: daemon.ClientConfig{
			Plain: daemon.Address{Host: s.listen, Port: s.clientPort}, NoPlain: !s.isPlain(), Unified: s.unified(),
			Secure:    daemon.Address{Host: cmp.Or(s.tls.host, f.Secure.Address), Port: s.securePort()},
			Advertise: s.advertise, HostInList: s.lineBinds, Backlog: f.Backlog, KeepAlive: f.KeepAlive,
		},
		Peers: daemon.PeerConfig{
			Listen: s.peerListen, AllInterfaces: f.QuorumOnAllIPs, BindRetries: f.BindRetries,
			MaxElectionConns: s.budget.election,
		},
		History: daemon.HistoryConfig{Disabled: !s.history.enabled(), MaxAge: s.history.MaxAge, MaxBytes: s.history.MaxBytes},
		Explain: s.explain, Log: log,
	}
	if s.config != "" && !s.given("peers") && len(s.members) > 0 {
		reload := func() (*zoocfg.Config, error) { return zoocfg.LoadWith(s.config, os.Getenv) }
		c.File = &daemon.ConfigFile{Name: s.config, Loaded: f, Reload: reload}
	}
	return c
}

// loadSecrets reads passwords, keytabs and certificates into c. Call closeCertificates even if it fails.
func (s *settings) loadSecrets(c *daemon.Config, log *slog.Logger) (err error) {
	if c.Server.Security, err = s.security(log); err != nil {
		return err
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
	if c.Door = *door; s.follow != "" && door.Err != nil {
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

// serverConfig is the settings as package server wants them.
func (s *settings) serverConfig() server.Config {
	f := s.file
	return server.Config{
		ID: s.id, Members: s.members, TickMs: s.tickMs, MinSessionTimeoutMs: s.minSession(), MaxSessionTimeoutMs: s.maxSession(),
		MaxFrame: f.MaxFrame, MaxConns: s.budget.clients, MaxConnsPerIP: s.perIP, HandshakeTimeout: time.Duration(f.HandshakeMs) * time.Millisecond,
		EnsembleNames: f.EnsembleNames, SuperDigest: f.SuperDigest, Unobserved: !s.observe, SlowRequest: s.slow, TopDepth: f.PathDepth,
		ReapInterval: time.Duration(f.ReapMs) * time.Millisecond, MaxReap: f.ReapPerMinute,
		Passwords: sessionPasswords[s.passwords], LocalSessions: f.LocalSessions, LocalUpgrade: f.LocalUpgrade, ReadOnly: s.readOnly, LinearizableReads: s.linear,
		Reconfig: s.reconfig, StandaloneOff: f.StandaloneOff,
		X509SuperUser: cmp.Or(s.tls.superUser, f.Secure.SuperUser), MaxTLSHandshakes: f.Secure.MaxHandshakes,
		MemorySystemError: f.MemorySystemError,

		EnforceQuota: f.EnforceQuota, IgnoreQuotaMarks: f.Has("enforceQuota") && !f.EnforceQuota,
		KeeperExtensions: s.keeper, Throttle: throttle(&f.Throttle), HistoryExclude: s.history.Exclude,
	}
}

// operatorConfig is what people and monitors may ask, and are shown.
func (s *settings) operatorConfig() adminserver.Config {
	f := s.file
	return adminserver.Config{
		FourLetterWords: f.Whitelist, CommandURL: f.AdminURL, Interval: time.Duration(f.AdminIntervalMs) * time.Millisecond,
		NoSnapshot: f.NoAdminSnapshot, NoRestore: f.NoAdminRestore, NoRuntimeStats: f.NoRuntimeMetrics, ForwardedFor: f.ForwardedFor,
		Version: s.version, DirBytes: dirBytes,
		Prometheus: f.Prometheus, ConfigText: f.Text,
		Hosts: s.adminHosts(),
	}
}

func throttle(t *zoocfg.Throttle) server.Throttle {
	return server.Throttle{
		Tokens: t.Tokens, FillTimeMs: t.FillTimeMs, FillCount: t.FillCount, FreezeMs: t.FreezeMs,
		DropIncrease: t.DropIncrease, DropDecrease: t.DropDecrease, DecreaseRatio: t.DecreaseRatio,
		Weighted: t.Weighted, NewWeight: t.NewWeight, RenewWeight: t.RenewWeight, LocalWeight: t.LocalWeight,
		GlobalOutstanding: t.GlobalOutstanding, MaxRequests: t.MaxRequests, OpWait: time.Duration(t.OpWaitMs) * time.Millisecond,
		LargeThreshold: t.LargeThreshold, LargeMaxBytes: t.LargeMaxBytes,
	}
}

// minSession and maxSession are two and twenty ticks, unless one that was given lies beyond the other's default.
func (s *settings) minSession() int32 {
	if s.minMs > 0 {
		return s.minMs
	}
	if n := int32(2 * s.tickMs); s.maxMs == 0 || n <= s.maxMs {
		return n
	}
	return s.maxMs
}

func (s *settings) maxSession() int32 {
	if s.maxMs > 0 {
		return s.maxMs
	}
	return max(int32(20*s.tickMs), s.minMs)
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
