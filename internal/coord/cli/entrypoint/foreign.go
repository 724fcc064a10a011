package entrypoint

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"gopherwood/internal/coord/config"
)

// outcome is what an image makes of its own variables.
type outcome struct {
	id    string
	lines lines
	cfg   *config.Config
}

// foreign is a variable of another image. ZooKeeper's images ignore those, so compose files collect them. One that
// contradicts the outcome is refused: ignoring it could start three servers that each believe to be alone.
type foreign struct {
	name    string
	holds   func(o outcome, value string) bool // the outcome is already what the value asks for
	instead string                             // what to write in this image
	minor   bool                               // a contradiction is only logged
}

const (
	orOfficial  = ", or use the image whose tag has no suffix"
	orBitnami   = ", or use the image whose tag ends in -bitnami"
	orConfluent = ", or use the image whose tag ends in -confluent"
)

var (
	foreignToOfficial = []foreign{
		{"ZOO_SERVER_ID", sameID, "ZOO_MY_ID" + orBitnami, false},
		{"ZOO_PORT_NUMBER", samePort, "the port after the semicolon in ZOO_SERVERS" + orBitnami, false},
		{"ZOO_ENABLE_AUTH", isOff, "a zoo.cfg of your own" + orBitnami, false},
		{"ZOOKEEPER_SERVERS", sameSize, "ZOO_SERVERS=server.1=host:2888:3888;2181 …" + orConfluent, false},
		{"ZOOKEEPER_SERVER_ID", sameID, "ZOO_MY_ID" + orConfluent, false},
		{"ZOOKEEPER_CLIENT_PORT", samePort, "the port after the semicolon in ZOO_SERVERS" + orConfluent, false},
		{"ZOOKEEPER_TICK_TIME", sameTick, "ZOO_TICK_TIME" + orConfluent, true},
	}
	foreignToBitnami = []foreign{
		{"ZOO_MY_ID", sameID, "ZOO_SERVER_ID" + orOfficial, false},
		{"ZOO_CFG_EXTRA", sameSettings, "ZOO_CFG_admin_serverPort=8081 and the like" + orOfficial, false},
		{"ZOOKEEPER_SERVERS", sameSize, "ZOO_SERVERS=host:2888:3888,…" + orConfluent, false},
		{"ZOOKEEPER_SERVER_ID", sameID, "ZOO_SERVER_ID" + orConfluent, false},
		{"ZOOKEEPER_CLIENT_PORT", samePort, "ZOO_PORT_NUMBER" + orConfluent, true},
		{"ZOOKEEPER_TICK_TIME", sameTick, "ZOO_TICK_TIME" + orConfluent, true},
	}
	foreignToConfluent = []foreign{
		{"ZOO_SERVERS", sameSize, "ZOOKEEPER_SERVERS=host:2888:3888;…" + orOfficial, false},
		{"ZOO_MY_ID", sameID, "ZOOKEEPER_SERVER_ID" + orOfficial, false},
		{"ZOO_CFG_EXTRA", sameSettings, "KAFKA_OPTS=-Dzookeeper.KEY=VALUE" + orOfficial, false},
		{"ZOO_SERVER_ID", sameID, "ZOOKEEPER_SERVER_ID" + orBitnami, false},
		{"ZOO_PORT_NUMBER", samePort, "ZOOKEEPER_CLIENT_PORT" + orBitnami, false},
		{"ZOO_ENABLE_AUTH", isOff, "a JAAS file in KAFKA_OPTS" + orBitnami, false},
		{"ZOO_TICK_TIME", sameTick, "ZOOKEEPER_TICK_TIME" + orOfficial, true},
	}
)

// checkForeign refuses variables of another image that contradict the outcome, and logs the rest. Docker's links and
// Kubernetes make variables out of the names of other services, too; those hold a URL.
func (c *call) checkForeign(all []foreign, o outcome) error {
	for _, f := range all {
		switch value := c.getenv(f.name); {
		case value == "" || strings.Contains(value, "://"):
		case f.holds(o, value) || f.minor:
			c.say("%s is a variable of another image and is ignored; write %s", f.name, f.instead)
		default:
			return fmt.Errorf("%s is a variable of another image and contradicts this one's settings; write %s", f.name, f.instead)
		}
	}
	return nil
}

// sameID also holds for a single server, whose ID makes no difference.
func sameID(o outcome, value string) bool { return value == o.id || len(o.cfg.ZooCfg.Servers) <= 1 }

func samePort(o outcome, value string) bool {
	return value == strconv.Itoa(cmp.Or(clientPort(o.cfg, o.id), defaultClientPort))
}

func sameTick(o outcome, value string) bool {
	return value == strconv.FormatInt(o.cfg.Server.TickMs, 10)
}

func isOff(_ outcome, value string) bool { return !isYes(value) }

// sameSize compares the number of servers, in a list of any image's format.
func sameSize(o outcome, value string) bool {
	servers := slices.DeleteFunc(list(value), func(word string) bool { return strings.Count(word, ":") < 2 }) // client ports
	return len(servers) <= 1 || len(servers) == len(o.cfg.ZooCfg.Servers)
}

// sameSettings takes key=value pairs.
func sameSettings(o outcome, value string) bool {
	for pair := range strings.FieldsSeq(value) {
		if !slices.ContainsFunc(o.lines, func(l line) bool { return l.key+"="+l.value == pair }) {
			return false
		}
	}
	return true
}
