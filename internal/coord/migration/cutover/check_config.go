package cutover

import (
	"strconv"
	"strings"

	"gopherwood/internal/coord/migration/preflight"
	"gopherwood/internal/coord/zoocfg"
)

// ZooKeeperConfig is the zoo.cfg of an old server.
type ZooKeeperConfig struct {
	Name   string
	Values map[string]string
}

// ReadConfigs reads zoo.cfg files, which may be copies: no file that they name is opened. The error is a UsageError.
func ReadConfigs(paths []string) (configs []ZooKeeperConfig, err error) {
	for _, path := range paths {
		values, err := zoocfg.ReadValues(path)
		if err != nil {
			return nil, usagef("--zookeeper-config: %w", err)
		}
		if values["dataDir"] == "" {
			return nil, usagef("--zookeeper-config %q has no dataDir, so it is not the zoo.cfg of a ZooKeeper server", path)
		}
		configs = append(configs, ZooKeeperConfig{path, values})
	}
	return configs, nil
}

func (c ZooKeeperConfig) is(key, value string) bool { return strings.EqualFold(c.Values[key], value) }

func (c ZooKeeperConfig) number(key string, absent int64) int64 {
	n, err := strconv.ParseInt(c.Values[key], 0, 64)
	if err != nil {
		return absent
	}
	return n
}

// skipsObserverLog reports whether the server writes no transaction log as an observer.
func (c ZooKeeperConfig) skipsObserverLog() bool {
	_, given := c.Values["syncEnabled"]
	return given && !c.is("syncEnabled", "true") || c.is("observer.syncEnabled", "false")
}

func (c ZooKeeperConfig) hasSASL() bool {
	for key, value := range c.Values {
		if strings.HasPrefix(key, "authProvider.") && strings.HasSuffix(value, ".SASLAuthenticationProvider") {
			return true
		}
	}
	return c.is("sessionRequireClientSASLAuth", "true")
}

const (
	giveConfigs  = "pass each old server's zoo.cfg with --zookeeper-config"
	noLogWarning = "%s has syncEnabled=false: as a standby that server writes no transaction log, and loses its data when it restarts"
)

// checkConfigs reports the settings that keep an old server from being a standby, which a reconfig makes it.
func checkConfigs(f *findings, configs []ZooKeeperConfig, byReconfig bool) {
	if len(configs) == 0 {
		f.unverifiedf(giveConfigs, "the old servers' syncEnabled, localSessionsEnabled, jute.maxbuffer, superDigest, SASL, TLS, quota and initLimit settings")
		return
	}
	f.unverifiedf("compare them with the new servers' settings", "settings that the old servers get as JVM flags, such as -Djute.maxbuffer")
	severity := preflight.Warning
	if byReconfig {
		severity = preflight.Error
	}
	const restart = "remove the setting, and restart the old servers one at a time"
	for _, c := range configs {
		if c.skipsObserverLog() {
			f.add(severity, restart, noLogWarning, c.Name)
		}
		if c.is("localSessionsEnabled", "true") {
			f.add(severity, restart, "%s has localSessionsEnabled=true: local sessions exist only on their server, and do not survive the cutover", c.Name)
		}
		if byReconfig && !c.is("reconfigEnabled", "true") {
			f.errorf(enableReconfig, "%s lacks reconfigEnabled=true", c.Name)
		}
	}
}
