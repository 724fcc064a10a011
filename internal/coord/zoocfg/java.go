package zoocfg

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// systemPrefix is what ZooKeeper puts before a key that it does not know, to make a system property of it: skipACL in a
// file is zookeeper.skipACL for Java.
const systemPrefix = "zookeeper."

// fileKeys are what ZooKeeper takes from the file itself (QuorumPeerConfig.parseProperties). A value that it can't read
// ends it, and a system property of that name means nothing. All other keys become system properties, and what such a
// one holds never ends ZooKeeper: a number that it can't read is the default, and a word that is not "true" is false
// (Integer.getInteger, Boolean.getBoolean).
var fileKeys = set(`dataDir dataLogDir clientPort clientPortAddress secureClientPort secureClientPortAddress observerMasterPort clientPortListenBacklog
	tickTime maxClientCnxns minSessionTimeout maxSessionTimeout initLimit syncLimit connectToLearnerMasterLimit electionAlg quorumListenOnAllIPs peerType
	localSessionsEnabled localSessionsUpgradingEnabled syncEnabled dynamicConfigFile autopurge.snapRetainCount autopurge.purgeInterval standaloneEnabled
	reconfigEnabled sslQuorum portUnification sslQuorumReloadCertFiles quorum.auth.enableSasl quorum.auth.serverRequireSasl quorum.auth.learnerRequireSasl
	quorum.auth.learner.saslLoginContext quorum.auth.server.saslLoginContext quorum.auth.kerberos.servicePrincipal quorum.cnxn.threads.size
	jvm.pause.info-threshold.ms jvm.pause.warn-threshold.ms jvm.pause.sleep.time.ms jvm.pause.monitor multiAddress.enabled
	multiAddress.reachabilityCheckTimeoutMs multiAddress.reachabilityCheckEnabled oraclePath metricsProvider.className metricsProvider.httpHost
	metricsProvider.httpPort metricsProvider.exportJvmInfo metricsProvider.maxQueueSize metricsProvider.numWorkerThreads
	metricsProvider.workerShutdownTimeoutMs`)

// bareProperties are system properties that ZooKeeper reads without its prefix. So it does not find them in a file,
// where they are taken here; what Java was told wins over that.
var bareProperties = set(`jute.maxbuffer readonlymode.enabled znode.container.checkIntervalMs znode.container.maxPerMinute
	znode.container.maxNeverUsedIntervalMs java.security.auth.login.config java.security.krb5.conf java.security.krb5.realm java.security.krb5.kdc`)

// endsZooKeeper says whether ZooKeeper ends if it can't read a key's value.
func endsZooKeeper(key string) bool {
	return fileKeys[key] && key != "metricsProvider.exportJvmInfo" // which its provider reads like a system property
}

func set(words string) map[string]bool {
	all := map[string]bool{}
	for word := range strings.FieldsSeq(words) {
		all[word] = true
	}
	return all
}

// integer reads a number as ZooKeeper reads the key at hand: plain decimal in the file's own keys (Integer.parseInt),
// with 0x, # or 0 before it in system properties (Integer.decode).
func (c *Config) integer(v string) (n int64, ok bool) {
	if c.strict {
		n, err := strconv.ParseInt(v, 10, 32)
		return n, err == nil
	}
	digits := strings.TrimLeft(v, "+-")
	sign, base := v[:len(v)-len(digits)], 10
	for prefix, b := range map[string]int{"0x": 16, "0X": 16, "#": 16} {
		if rest, ok := strings.CutPrefix(digits, prefix); ok {
			digits, base = rest, b
		}
	}
	if base == 10 && len(digits) > 1 && digits[0] == '0' {
		base = 8
	}
	u, err := strconv.ParseInt(digits, base, 64)
	if err != nil || len(sign) > 1 || strings.ContainsAny(digits, "+-") {
		return 0, false
	}
	if sign == "-" {
		u = -u
	}
	return u, true
}

// tolerate takes a value all the same, as ZooKeeper does, and has it named in a warning; text goes on after "key=value".
func (c *Config) tolerate(format string, args ...any) string {
	c.remark = fmt.Sprintf(format, args...)
	return ""
}

// number takes a number from low to high.
func number(low, high int64, what string, take func(*Config, int64)) setter {
	return func(c *Config, v string) string {
		n, ok := c.integer(v)
		switch {
		case !ok && !c.strict && !c.whole:
			return c.tolerate("is not a number %s, so the default applies, as in ZooKeeper", what)
		case !ok && !c.strict:
			return "is not a number " + what
		case !ok || n < low || n > high:
			return fmt.Sprintf("is not a number %s; give one from %d to %d", what, low, high)
		}
		take(c, n)
		return ""
	}
}

// within is number for keys where ZooKeeper puts up with any number; what lies outside counts as the nearest one inside.
func within(low, high int64, what string, take func(*Config, int64)) setter {
	exact := number(math.MinInt64, math.MaxInt64, what, take)
	return func(c *Config, v string) string {
		n, ok := c.integer(v)
		if !ok || n >= low && n <= high {
			return exact(c, v)
		}
		near := min(max(n, low), high)
		take(c, near)
		return c.tolerate("counts as %d; give a number %s from %d to %d", near, what, low, high)
	}
}

// orDefault is number for keys where a number that lies outside counts as none for ZooKeeper.
func orDefault(low, high int64, what string, take func(*Config, int64)) setter {
	exact := number(math.MinInt64, math.MaxInt64, what, take)
	return func(c *Config, v string) string {
		if n, ok := c.integer(v); ok && (n < low || n > high) {
			return c.tolerate("is not a number %s from %d to %d, so the default applies, as in ZooKeeper", what, low, high)
		}
		return exact(c, v)
	}
}

// boolean takes true and false.
func boolean(take func(*Config, bool)) setter {
	return func(c *Config, v string) string {
		on := strings.EqualFold(v, "true")
		known := on || strings.EqualFold(v, "false")
		if !known && (c.strict || c.whole) {
			return "is neither true nor false; give one of them"
		}
		take(c, on)
		if !known {
			return c.tolerate("counts as false, as in ZooKeeper; give true or false")
		}
		return ""
	}
}

// exactly is boolean for a key of which ZooKeeper knows one value only, letter by letter. What else is there counts as
// other.
func exactly(value, other string, take func(c *Config, is bool)) setter {
	return func(c *Config, v string) string {
		take(c, v == value)
		if v != value && v != other {
			return c.tolerate("counts as %s, as in ZooKeeper, which recognizes only %s; give one of them", other, value)
		}
		return ""
	}
}
