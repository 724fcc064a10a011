package configs

import (
	"bufio"
	"cmp"
	"crypto/x509"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"software.sslmate.com/src/go-pkcs12"

	"gopherwood/e2e/internal/ensemble"
	"gopherwood/internal/platform/certs/certtest"
)

const storePassword = "store-secret"

// lab is what all sets of a test share: the KDC, the CA, and one JVM for the clients.
type lab struct {
	dir       string
	kdc       *kdc
	ca        *certtest.Authority
	classPath string
	requests  io.Writer
	responses *bufio.Reader
}

func newLab(t *testing.T) *lab {
	t.Helper()
	classPath, err := ensemble.ClassPath()
	if err != nil {
		t.Fatal(err)
	}
	l := &lab{dir: t.TempDir(), kdc: startKDC(t), ca: certtest.NewAuthority(t, "ca"), classPath: classPath}
	l.writeStores(t)
	hostname, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	write(t, l.path("hosts"), "127.0.0.1 localhost "+hostname+"\n")
	log, err := os.Create(l.path("clients.log"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	cmd := exec.Command("java", append(l.javaOptions(), "-Xmx512m", "-XX:+UseSerialGC", "-Dzookeeper.fips-mode=false", "-cp", classPath, "Clients.java")...)
	cmd.Stderr = log
	if l.requests, err = cmd.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	responses, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	l.responses = bufio.NewReader(responses)
	start(t, cmd)
	return l
}

func (l *lab) path(name string) string { return filepath.Join(l.dir, name) }

// javaOptions keep a JVM away from DNS and from the host's krb5.conf.
func (l *lab) javaOptions() []string {
	return []string{"-XX:TieredStopAtLevel=1", "-Djdk.net.hosts.file=" + l.path("hosts"), "-Djava.security.krb5.conf=" + l.kdc.conf(),
		"-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-Dslf4j.provider=org.slf4j.simple.SimpleServiceProvider"}
}

// writeStores writes the servers' key stores and trust stores. The .jks files are PKCS #12, as keytool writes them since Java 9.
func (l *lab) writeStores(t *testing.T) {
	t.Helper()
	server := l.ca.Issue(t, certtest.Leaf{Name: "zookeeper"})
	server.File(t, l.dir, "keystore.pem")
	l.ca.File(t, l.dir, "truststore.pem")
	chain := []*x509.Certificate{l.ca.Cert}
	keys, err := pkcs12.Modern.Encode(server.Key, server.Cert, chain, storePassword)
	if err != nil {
		t.Fatal(err)
	}
	trust, err := pkcs12.Modern.EncodeTrustStore(chain, storePassword)
	if err != nil {
		t.Fatal(err)
	}
	for _, extension := range []string{".p12", ".jks"} {
		certtest.Write(t, l.path("keystore"+extension), keys)
		certtest.Write(t, l.path("truststore"+extension), trust)
	}
}

// runClient creates a client's credentials, runs it against a server, and returns its report.
func (l *lab) runClient(t *testing.T, client step, first string, s server) string {
	t.Helper()
	options, port := maps.Clone(client.options), s.ClientPort
	if principal := options["kerberos"]; principal != "" {
		options["keytab"] = filepath.Join(t.TempDir(), "keytab")
		options["service"] = cmp.Or(options["service"], "zookeeper/localhost")
		l.kdc.keytab(t, options["keytab"], principal)
		l.kdc.add(t, options["service"])
	}
	if name := options["tls"]; name != "" {
		port, options["truststore"] = s.securePort, l.path("truststore.pem")
		ca := l.ca
		if name == "untrusted" {
			ca = certtest.NewAuthority(t, "other")
		}
		if name != "none" {
			options["keystore"] = ca.Issue(t, certtest.Leaf{Name: name}).File(t, t.TempDir(), "keystore.pem")
		}
	}
	request := fmt.Sprintf("name=%s\tfirst=%s\tconnect=localhost:%d", client.name, first, port)
	for key, value := range options {
		request += "\t" + key + "=" + value
	}
	logged := len(read(t, l.path("clients.log")))
	_, sendErr := fmt.Fprintln(l.requests, request)
	report, err := l.responses.ReadString('\n')
	if err = cmp.Or(sendErr, err); err != nil || strings.HasPrefix(report, "error: ") {
		if err != nil {
			logged = 0 // the JVM has exited, possibly before this client
		}
		t.Fatalf("client %s: %s%v\n%s", client.name, report, err, read(t, l.path("clients.log"))[logged:])
	}
	return strings.TrimSpace(report)
}
