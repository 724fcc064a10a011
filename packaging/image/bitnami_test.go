package main

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

// TestBitnamiAlone: `docker run -e ALLOW_ANONYMOUS_LOGIN=yes gopherwood:VERSION-bitnami`.
func TestBitnamiAlone(t *testing.T) {
	u := unpack(t, "-bitnami")
	b := start(t, u, &box{env: []string{"ALLOW_ANONYMOUS_LOGIN=yes", "ZOO_PORT_NUMBER=2199"}, volumes: map[string]string{"/bitnami": volume(t, 1001, 0)}})
	b.until("/opt/bitnami/scripts/zookeeper/healthcheck.sh")
	b.until("zkCli.sh", "-server", "localhost:2199", "create", "/first", "write")
	b.want("write\n", "/opt/bitnami/zookeeper/bin/zkCli.sh", "-server", "localhost:2199", "get", "/first")
	b.stop()

	b = start(t, u, &box{env: []string{"ALLOW_ANONYMOUS_LOGIN=no"}})
	if log := b.wait(2); !strings.Contains(log, "allow that with ALLOW_ANONYMOUS_LOGIN=yes") {
		t.Error(log)
	}
}

// TestBitnamiPods runs what Bitnami's chart makes of its settings, with its scripts, mounts and probes. GOPHERWOOD_MANIFESTS names
// manifests to run in place of ours, from `helm template`.
func TestBitnamiPods(t *testing.T) {
	u := unpack(t, "-bitnami")
	files := strings.Fields(os.Getenv("GOPHERWOOD_MANIFESTS"))
	if len(files) == 0 {
		files = []string{"testdata/pods.yaml"}
	}
	for _, file := range files {
		c := readCluster(t, u, file)
		if c.data["Secret certificates"] == nil {
			c.data["Secret certificates"] = certificates(t)
		}
		for i := range c.sets {
			t.Run(c.sets[i].Metadata.Name, func(t *testing.T) { runSet(t, c, &c.sets[i]) })
		}
	}
}

// runSet starts the pods of a set, uses them, and starts one again with its volume.
func runSet(t *testing.T, c *cluster, set *manifest) {
	c.t = t
	var names []string
	for i := range set.Spec.Replicas {
		names = append(names, fmt.Sprintf("%s-%d", set.Metadata.Name, i))
	}
	container := &set.Spec.Template.Spec.Containers[0]
	domain := "." + set.Spec.ServiceName
	for _, e := range container.Env {
		if _, rest, ok := strings.Cut(e.Value, names[0]+"."); e.Name == "ZOO_SERVERS" && ok {
			full, _, _ := strings.Cut(rest, ":")
			domain = "." + full
		}
	}
	l := newLAN(t, names...)
	hosts := l.hosts(t, domain)
	var pods []*box
	began := time.Now()
	for i := range names {
		pods = append(pods, c.run(set, i, l, hosts))
	}
	pods[0].until("zkCli.sh", "create", "/first", "write")
	t.Logf("%.2f s from their start to the first write", time.Since(began).Seconds())
	for _, p := range pods {
		p.until(container.ReadinessProbe.Exec.Command...)
		p.until(container.LivenessProbe.Exec.Command...)
		p.until("zkCli.sh", "sync", "/")
		p.want("write\n", "zkCli.sh", "get", "/first")
	}
	secure := strings.Contains(strings.Join(pods[0].env, " "), "ZOO_ENABLE_AUTH=yes")
	if secure {
		pods[0].until("bash", "-c", "zkCli.sh getAcl / | grep sasl")
		if out, err := pods[1].exec("gopherwood", "create", "/stranger"); err == nil || !strings.Contains(out, "not authorized") {
			t.Errorf("somebody who has not logged in: %v: %s", err, out)
		}
		pods[1].want("write", "gopherwood", "get", "/first", "--server", "localhost:3181", "--tls-ca", "/opt/bitnami/zookeeper/config/certs/client/zookeeper.truststore.jks",
			"--tls-server-name", names[1]+domain, "--sasl", "digest-md5:app:sesame")
	}

	pods[1].stop()
	pods[0].until("zkCli.sh", "set", "/first", "again")
	pods[1] = c.run(set, 1, l, hosts)
	pods[1].until(container.ReadinessProbe.Exec.Command...)
	pods[1].until("zkCli.sh", "sync", "/")
	pods[1].want("again\n", "zkCli.sh", "get", "/first")
}

// certificates are an authority's, and one for all pods with its key, in PEM.
func certificates(t *testing.T) map[string]string {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	own, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	authority := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "authority"}, NotAfter: time.Now().Add(24 * time.Hour),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	}
	pod := &x509.Certificate{SerialNumber: big.NewInt(2), Subject: pkix.Name{CommonName: "pods"}, NotAfter: authority.NotAfter, DNSNames: []string{"*.secure-headless", "localhost"}}
	ca, err := x509.CreateCertificate(rand.Reader, authority, authority, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	crt, err := x509.CreateCertificate(rand.Reader, pod, authority, own.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	der, err := x509.MarshalPKCS8PrivateKey(own)
	if err != nil {
		t.Fatal(err)
	}
	text := func(kind string, der []byte) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
	}
	return map[string]string{"ca.crt": text("CERTIFICATE", ca), "tls.crt": text("CERTIFICATE", crt), "tls.key": text("PRIVATE KEY", der)}
}

// TestGrow: a chart with one replica gets three, as the manual has it.
func TestGrow(t *testing.T) {
	c := readCluster(t, unpack(t, "-bitnami"), "testdata/pods.yaml")
	set := &c.sets[0]
	l := newLAN(t, "plain-0", "plain-1", "plain-2")
	hosts := l.hosts(t, "."+set.Spec.ServiceName)
	env := set.Spec.Template.Spec.Containers[0].Env
	at := slices.IndexFunc(env, func(e envSpec) bool { return e.Name == "ZOO_SERVERS" })
	three := env[at].Value
	env[at].Value, _, _ = strings.Cut(three, " ")
	first := c.run(set, 0, l, hosts)
	first.until("zkCli.sh", "create", "/first", "write")
	first.stop()

	env[at].Value = three
	var pods []*box
	for i := range 3 {
		pods = append(pods, c.run(set, i, l, hosts))
	}
	for _, p := range pods {
		p.until("sh", "-c", `[ "$(gopherwood cluster members | grep -c ' voter ')" = 3 ]`)
	}
	pods[0].stop()
	pods[2].until("zkCli.sh", "set", "/first", "again")
}
