package entrypoint

import (
	"fmt"
	"strings"
)

// foreign is a variable of another image, and what to write for it. Passed over in silence it could cost somebody an
// ensemble: three servers that each believe to be alone.
type foreign struct{ name, instead string }

// confluent are the variables of cp-zookeeper.
var confluent = []foreign{
	{"ZOOKEEPER_SERVER_ID", "ZOO_MY_ID"},
	{"ZOOKEEPER_SERVERS", "ZOO_SERVERS=server.1=host:2888:3888;2181 …"},
	{"ZOOKEEPER_CLIENT_PORT", "the port behind the semicolon in ZOO_SERVERS, 2181 without it"},
	{"ZOOKEEPER_TICK_TIME", "ZOO_TICK_TIME"},
}

var (
	foreignToOfficial = append([]foreign{
		{"ZOO_SERVER_ID", "ZOO_MY_ID, or take the image whose tag ends in -bitnami"},
		{"ZOO_PORT_NUMBER", "the port behind the semicolon in ZOO_SERVERS, or take the image whose tag ends in -bitnami"},
		{"ZOO_ENABLE_AUTH", "a zoo.cfg of your own, or take the image whose tag ends in -bitnami"},
	}, confluent...)
	foreignToBitnami = []foreign{
		{"ZOO_MY_ID", "ZOO_SERVER_ID, or take the image whose tag does not end in -bitnami"},
		{"ZOO_CFG_EXTRA", "ZOO_CFG_admin_serverPort=8081 and the like, or take the image whose tag does not end in -bitnami"},
		{"ZOOKEEPER_SERVER_ID", "ZOO_SERVER_ID"},
		{"ZOOKEEPER_SERVERS", "ZOO_SERVERS=host:2888:3888,…"},
	}
)

// strangers refuses variables of another image. Docker's links and Kubernetes make variables out of the names of other
// services, too; those hold a URL.
func (c *call) strangers(all []foreign) error {
	for _, f := range all {
		if value := c.getenv(f.name); value != "" && !strings.Contains(value, "://") {
			return fmt.Errorf("%s is a variable of another image and means nothing here; write %s", f.name, f.instead)
		}
	}
	return nil
}
