package cutover

import (
	"time"

	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/migration/preflight"
)

// ZooKeeper's defaults.
const (
	defaultMaxPerIP = 60
	defaultTickMs   = 3000
)

const sameSetting = "give the new servers the same setting, and restart them one at a time"

// checkSettings compares the new servers' settings with each other, and with what is known of ZooKeeper's.
func checkSettings(f *findings, reports []*preflight.Report, o *observed, configs []ZooKeeperConfig) {
	if len(reports) == 0 {
		f.unverifiedf("compare them yourself", "ZooKeeper's skipACL, session timeouts and other settings against those of the new servers")
	}
	for _, r := range reports {
		compareMembers(f, reports[0], r)
		compareACLs(f, &r.Settings, o)
		compareSessions(f, &r.Settings, o)
		for _, c := range configs {
			compareSecurity(f, &r.Settings, c)
			compareLimits(f, &r.Settings, c)
		}
	}
}

// checkKeeperExtensions warns of what ClickHouse loses by a rollback.
func checkKeeperExtensions(f *findings, s *adminserver.Migration) {
	if s.KeeperExtensions {
		f.warnf("first remove use_xid_64 from ClickHouse's configuration, and drop refreshable materialized views in Replicated databases",
			"this ensemble runs with keeperExtensions, and ZooKeeper has neither 64-bit xids nor Keeper's feature flags")
	}
}

func compareMembers(f *findings, first, other *preflight.Report) {
	a, b := &first.Settings, &other.Settings
	for _, x := range []struct {
		name string
		a, b any
	}{
		{"skipACL", a.SkipACL, b.SkipACL},
		{"jute.maxbuffer", a.MaxBuffer, b.MaxBuffer},
		{"minSessionTimeout", a.MinSessionMs, b.MinSessionMs},
		{"maxSessionTimeout", a.MaxSessionMs, b.MaxSessionMs},
		{"maxClientCnxns", a.MaxPerIP, b.MaxPerIP},
		{"superDigest", a.SuperUser, b.SuperUser},
		{"SASL", a.SASL, b.SASL},
		{"TLS", a.TLS, b.TLS},
		{"enforceQuota", a.EnforceQuota, b.EnforceQuota},
		{"initLimit × tickTime", a.InitMs, b.InitMs},
	} {
		if x.a != x.b {
			f.warnf("configure all new servers identically", "new servers %d and %d differ in %s: %v and %v", first.Server, other.Server, x.name, x.a, x.b)
		}
	}
}

func compareACLs(f *findings, ours *preflight.Settings, o *observed) {
	switch {
	case o.accessErr != nil || o.access.SkipACLUnknown:
		f.unverifiedf("compare it yourself", "ZooKeeper's skipACL against that of the new servers")
	case o.access.SkipACL && !ours.SkipACL:
		f.errorf(sameSetting, "ZooKeeper runs with skipACL=yes and a new server does not, so requests that succeed now would fail with NoAuth")
	case !o.access.SkipACL && ours.SkipACL:
		f.warnf("remove skipACL from the new servers", "a new server runs with skipACL=yes and ZooKeeper does not, so ACLs would no longer be enforced")
	}
}

func compareSessions(f *findings, ours *preflight.Settings, o *observed) {
	least, most := time.Duration(ours.MinSessionMs)*time.Millisecond, time.Duration(ours.MaxSessionMs)*time.Millisecond
	if o.minSession == 0 || o.maxSession == 0 {
		f.unverifiedf("compare them yourself", "ZooKeeper's minSessionTimeout and maxSessionTimeout against those of the new servers")
	} else if least > o.minSession || most < o.maxSession {
		f.warnf("set minSessionTimeout and maxSessionTimeout on the new servers",
			"ZooKeeper grants session timeouts from %v to %v, a new server only from %v to %v", o.minSession, o.maxSession, least, most)
	}
}

func compareSecurity(f *findings, ours *preflight.Settings, c ZooKeeperConfig) {
	if c.Values["skipACL"] == "yes" && !ours.SkipACL {
		f.errorf(sameSetting, "%s has skipACL=yes and a new server does not, so requests that succeed now would fail with NoAuth", c.Name)
	}
	if c.hasSASL() && !ours.SASL {
		f.errorf(sameSetting, "%s lets clients authenticate with SASL, and a new server does not", c.Name)
	}
	if (c.number("secureClientPort", 0) != 0 || c.is("client.portUnification", "true")) && !ours.TLS {
		f.errorf(sameSetting, "%s lets clients connect with TLS, and a new server does not", c.Name)
	}
	if c.Values["DigestAuthenticationProvider.superDigest"] != "" && !ours.SuperUser {
		f.warnf(sameSetting, "%s has a superDigest, and a new server has none", c.Name)
	}
}

func compareLimits(f *findings, ours *preflight.Settings, c ZooKeeperConfig) {
	if n := c.number("jute.maxbuffer", 0); n > int64(ours.MaxBuffer) {
		f.warnf(sameSetting, "%s has jute.maxbuffer=%d, and a new server refuses requests above %d bytes", c.Name, n, ours.MaxBuffer)
	}
	if n := c.number("maxClientCnxns", defaultMaxPerIP); ours.MaxPerIP != 0 && (n == 0 || n > int64(ours.MaxPerIP)) {
		f.warnf(sameSetting, "%s allows more connections per address (maxClientCnxns=%d) than a new server (%d)", c.Name, n, ours.MaxPerIP)
	}
	if theirs := c.is("enforceQuota", "true"); theirs != ours.EnforceQuota {
		f.warnf(sameSetting, "enforceQuota is %v in %s, and %v on a new server", theirs, c.Name, ours.EnforceQuota)
	}
	if ms := c.number("initLimit", 0) * c.number("tickTime", defaultTickMs); ms > ours.InitMs {
		f.warnf(sameSetting, "initLimit × tickTime is %d ms in %s, but a new server gives a standby only %d ms to load a snapshot", ms, c.Name, ours.InitMs)
	}
}
