package docker

import (
	"fmt"
	"testing"
)

// certificate writes tls.key and a self-signed tls.crt, which is also its own CA, and both as tls.pem.
func (s *shell) certificate() {
	s.t.Helper()
	s.run(`openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=zoo -keyout tls.key -out tls.crt \
			-addext subjectAltName=DNS:localhost,DNS:zk-0,DNS:zk-1,DNS:zk-2
		cat tls.key tls.crt >tls.pem
		chmod 644 tls.*`)
}

// TestListeners: the ports that are open from outside obey the variables, whichever image those belong to.
func TestListeners(t *testing.T) {
	s := newShell(t)
	for i, tt := range []struct{ options, open string }{
		{"$IMAGE", "2181 8080"},
		{"-e ZOO_ENABLE_ADMIN_SERVER=yes $IMAGE-bitnami", "2181 8080"},
		{"-e ZOO_ENABLE_ADMIN_SERVER=yes -e ZOO_ADMIN_SERVER_ADDRESS=127.0.0.1 $IMAGE-bitnami", "2181"},
		{"-e ZOO_ADMIN_SERVER_ADDRESS=127.0.0.1 $IMAGE gopherwood serve --data-dir /data", "2181"},
		{"-e ZOOKEEPER_CLIENT_PORT_ADDRESS=127.0.0.1 -e ZOO_ENABLE_ADMIN_SERVER=no $IMAGE", ""},
		{"-e ZOO_CFG_clientPortAddress=127.0.0.1 -e ZOO_ADMINSERVER_ENABLED=false $IMAGE-bitnami", ""},
		{"-e ZOOKEEPER_CLIENT_PORT_ADDRESS=127.0.0.1 -e KAFKA_OPTS=-Dzookeeper.admin.enableServer=false $IMAGE-confluent", ""},
	} {
		name := fmt.Sprint("zoo", i)
		s.run("docker run -d --name " + name + " " + tt.options)
		s.until("docker exec " + name + " gopherwood create /first")
		s.wantPorts(name, tt.open)
	}

	s.run("docker run -d --name moved -e ZOOKEEPER_CLIENT_PORT_ADDRESS=127.0.0.2 $IMAGE")
	s.until("docker exec moved zkServer.sh status") // the health check follows the address
}

// TestConfluentSecurePortAlone: without ZOOKEEPER_CLIENT_PORT there is no plaintext port.
func TestConfluentSecurePortAlone(t *testing.T) {
	s := newShell(t)
	s.certificate()
	s.write("client", "zookeeper.ssl.client.enable=true\nzookeeper.ssl.truststore.location=/secrets/tls.crt\n")
	s.run(`docker run -d --name zoo -v $PWD:/secrets:ro -e ZOOKEEPER_SECURE_CLIENT_PORT=3181 -e ZOOKEEPER_SSL_CLIENT_AUTH=none \
		-e ZOOKEEPER_SSL_KEYSTORE_LOCATION=/secrets/tls.pem -e ZOOKEEPER_SERVER_ID=1 -e ZOOKEEPER_SERVERS=0.0.0.0:2888:3888 $IMAGE-confluent`)
	s.until("docker exec zoo zookeeper-shell localhost:3181 -zk-tls-config-file /secrets/client ls /")
	s.wantPorts("zoo", "3181 8080")
}

// TestCurrentBitnami: with the variables of Bitnami's recent images, clients must log in, and only TLS is open.
func TestCurrentBitnami(t *testing.T) {
	s := newShell(t)
	s.certificate()
	s.run(`docker run -d --name zoo --read-only -v data:/bitnami -v $PWD:/secrets:ro -e ZOO_FIPS_MODE=no -e ZOO_ENABLE_AUTH=yes \
		-e ZOO_SERVER_USERS=app -e ZOO_SERVER_PASSWORDS=sesame -e ZOO_CLIENT_USER=app -e ZOO_CLIENT_PASSWORD=sesame \
		-e ZOO_TLS_CLIENT_ENABLE=yes -e ZOO_TLS_CLIENT_AUTH=none -e ZOO_TLS_CLIENT_KEYSTORE_FILE=/secrets/tls.pem $IMAGE-bitnami`)
	s.until("docker exec zoo zkCli.sh getAcl / | grep sasl")
	s.run("docker exec zoo zkCli.sh create /open write; docker exec zoo /opt/bitnami/scripts/zookeeper/healthcheck.sh")
	s.wantPorts("zoo", "3181")
	const get = "docker exec zoo gopherwood get /open --server localhost:3181 --tls-ca /secrets/tls.crt"
	s.want("write", get+" --sasl digest-md5:app:sesame")
	if out, err := s.try(get); err == nil {
		t.Errorf("an anonymous client read %q", out)
	}
}

// TestBitnamiChartSettings grows one server to three, with users and TLS, as the chart does with replicaCount.
func TestBitnamiChartSettings(t *testing.T) {
	s := newShell(t)
	s.compose("chart.yaml")
	s.certificate()
	s.write("password", "sesame")
	s.write(".env", "SERVERS=zk-0:2888:3888::1")
	s.run("docker compose up -d --wait zk-0")
	s.until("docker compose exec zk-0 zkCli.sh getAcl / | grep sasl")
	s.run("docker compose exec zk-0 zkCli.sh create /first write")

	s.write(".env", "SERVERS=zk-0:2888:3888::1 zk-1:2888:3888::2 zk-2:2888:3888::3")
	s.run("docker compose up -d --wait")
	s.until("[ $(docker compose exec zk-2 gopherwood cluster members | grep -c ' voter ') = 3 ]")
	s.until("docker compose exec zk-1 gopherwood get /first --server localhost:3181 --tls-ca /secrets/tls.crt --sasl digest-md5:app:sesame")
	if out, err := s.try("docker compose exec zk-1 gopherwood create /stranger"); err == nil {
		t.Errorf("an anonymous client wrote below the root: %s", out)
	}
	s.run("docker compose stop zk-0")
	s.until("docker compose exec zk-2 zkCli.sh set /first again")
	s.run("docker compose up -d --wait")
	s.until("docker compose exec zk-0 zkCli.sh get /first | grep again")
}
