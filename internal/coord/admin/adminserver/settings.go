package adminserver

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// SettingsPath is where the admin port answers with its Settings.
const SettingsPath = "/settings"

// Settings are those that should be the same on all servers, by their keys in zoo.cfg. They hold no secrets.
type Settings map[string]string

// ServersKey has the lines of /zookeeper/config. They are replicated, and are there for finding the other servers.
const ServersKey = "servers"

// SettingsOf returns the values in effect.
func SettingsOf(o *Operator) Settings {
	c, security := &o.limits, &o.limits.Security
	list := func(all []string) string { return strings.Join(slices.Sorted(slices.Values(all)), ",") }
	s := Settings{}
	for key, value := range map[string]any{
		"tickTime": c.TickMs, "syncLimit": o.cfg.SyncLimit, "minSessionTimeout": c.MinSessionTimeoutMs, "maxSessionTimeout": c.MaxSessionTimeoutMs,
		"jute.maxbuffer": c.MaxFrame, "keeperExtensions": c.KeeperExtensions, "enforceQuota": c.EnforceQuota, "reconfigEnabled": c.Reconfig,
		"readonlymode.enabled": c.ReadOnly, "localSessionsEnabled": c.LocalSessions, "localSessionsUpgradingEnabled": c.LocalUpgrade,
		"skipACL": security.SkipACL, "enforce.auth.schemes": list(security.Enforce),
		"DigestAuthenticationProvider.enabled": !security.NoDigest, "DigestAuthenticationProvider.digestAlg": cmp.Or(security.DigestAlgorithm, "SHA1"),
		"DigestAuthenticationProvider.superDigest": isSet(c.SuperDigest != ""), "X509AuthenticationProvider.superUser": isSet(c.X509SuperUser != ""),
		"superUser": isSet(len(security.SuperUsers) > 0), "SASL": isSet(len(security.SASL) > 0), "audit.enable": c.Audit != nil,
		"admin.snapshot.enabled": !o.cfg.NoSnapshot, "admin.restore.enabled": !o.cfg.NoRestore,
	} {
		s[key] = fmt.Sprint(value)
	}
	s["enforceQuota=false"] = isSet(c.IgnoreQuotaMarks)
	s["linearizable-reads"] = fmt.Sprint(c.LinearizableReads)
	if s["memoryLimitError"] = "QUOTAEXCEEDED"; c.MemorySystemError {
		s["memoryLimitError"] = "SYSTEMERROR"
	}
	s[ServersKey] = o.srv.Account().Members.Config(0)
	return s
}

func isSet(set bool) string {
	if set {
		return "set"
	}
	return "not set"
}
