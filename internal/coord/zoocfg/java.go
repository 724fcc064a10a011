package zoocfg

import (
	"regexp"
	"strconv"
	"strings"
)

// SystemPrefix is what ZooKeeper puts before a key that it does not know, to make a system property of it: skipACL in a
// file is zookeeper.skipACL for Java.
const SystemPrefix = "zookeeper."

// Loopback is what Java makes of an empty address.
const Loopback = "127.0.0.1"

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

// IsStrict reports whether ZooKeeper exits if it can't read a key's value.
func IsStrict(key string) bool {
	return fileKeys[key] && key != "metricsProvider.exportJvmInfo" // which its provider reads like a system property
}

// IsFileKey reports whether ZooKeeper reads a key only from the file.
func IsFileKey(key string) bool { return fileKeys[key] }

// KeyOfProperty returns the key that a system property names, and whether ZooKeeper would read it under that name.
func KeyOfProperty(name string) (key string, isRead bool) {
	if bareProperties[name] {
		return name, true
	}
	key, prefixed := strings.CutPrefix(name, SystemPrefix)
	return key, prefixed && !bareProperties[key] && !fileKeys[key]
}

func set(words string) map[string]bool {
	all := map[string]bool{}
	for word := range strings.FieldsSeq(words) {
		all[word] = true
	}
	return all
}

// ParseInt reads a number as ZooKeeper does: plain decimal in a strict key (Integer.parseInt), and otherwise also with
// 0x, # or 0 before it (Integer.decode).
func ParseInt(v string, strict bool) (n int64, ok bool) {
	if strict {
		n, err := strconv.ParseInt(v, 10, 32)
		return n, err == nil
	}
	match := javaInteger.FindStringSubmatch(v)
	if match == nil {
		return 0, false
	}
	n, err := strconv.ParseInt(strings.Replace(match[1], "#", "0x", 1), 0, 64)
	if v[0] == '-' {
		n = -n
	}
	return n, err == nil
}

var javaInteger = regexp.MustCompile(`^[+-]?((?:0[xX]|#)[[:xdigit:]]+|\d+)$`)
