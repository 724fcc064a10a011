package config

import (
	"crypto/tls"
	"errors"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/daemon"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/coord/zoocfg"
	"gopherwood/internal/platform/certs"
	"gopherwood/internal/platform/member"
)

// write makes a zoo.cfg whose dataDir is beside it, unless the text has one.
func write(t *testing.T, text string) string {
	t.Helper()
	dir := t.TempDir()
	if !strings.Contains(text, "dataDir") {
		text += "\ndataDir=" + dir + "\n"
	}
	file := filepath.Join(dir, "zoo.cfg")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// onlyValues leaves out the table and the text of the file.
var onlyValues = cmp.Options{
	cmpopts.IgnoreFields(Config{}, "Operator.ConfigText", "ZooCfg.Text"),
	cmpopts.IgnoreUnexported(Config{}, zoocfg.Config{}, daemon.Door{}),
	cmpopts.EquateComparable(netip.Addr{}),
}

func TestLoad(t *testing.T) {
	for _, tc := range []struct {
		name, text string
		want       Config
	}{
		{"nothing but defaults", "", Config{}},
		{"the sample of ZooKeeper", `
# The number of milliseconds of each tick
tickTime=2000
initLimit=10
syncLimit=5
clientPort=2181
#maxClientCnxns=60
autopurge.snapRetainCount=3
metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider
metricsProvider.httpPort=7000
`, Config{Config: daemon.Config{
			Server: server.Config{TickMs: 2000}, InitLimit: 10, SyncLimit: 5, RetainSnapshots: 3,
			Clients:  daemon.ClientConfig{Plain: daemon.Address{Port: 2181}},
			Admin:    daemon.AdminConfig{Metrics: daemon.HTTPPort{Address: daemon.Address{Port: 7000}}},
			Operator: adminserver.Config{Prometheus: true},
		}, Ignored: []string{"initLimit"}}},
		{"an ensemble", `
server.2=zoo2:2888:3888:participant;10.0.0.2:2182
server.1=zoo1:2888:3888;2181
server.3=[2001:db8::1]:2888:3888|10.0.0.3:2888:3888;2183
`, Config{ZooCfg: zoocfg.Config{Servers: []member.Line{
			{ID: 1, Host: "zoo1", PeerPort: 2888, ElectPort: 3888, ClientPort: 2181},
			{ID: 2, Host: "zoo2", PeerPort: 2888, ElectPort: 3888, ClientHost: "10.0.0.2", ClientPort: 2182},
			{ID: 3, Host: "2001:db8::1", PeerPort: 2888, ElectPort: 3888, ClientPort: 2183},
		}}, Warnings: []string{"server.3 has several addresses, of which the first is used; leave the one that all servers reach"}}},
		{"everything", `
clientPortAddress = 127.0.0.1
minSessionTimeout: 3000
maxSessionTimeout 60000
maxClientCnxns=60
maxCnxns=1000
jute.maxbuffer=0x200000
4lw.commands.whitelist=stat, ruok ,*
DigestAuthenticationProvider.superDigest=super:abc=
znode.container.checkIntervalMs=1000
admin.enableServer=false
admin.serverPort=9090
admin.serverAddress=localhost
quorumListenOnAllIPs=true
admin.idleTimeout=1000
admin.commandURL=/zk/commands/
admin.rateLimiterIntervalInMS=5
admin.restore.enabled=false
admin.snapshot.enabled=false
metricsProvider.exportJvmInfo=false
znode.container.maxPerMinute=7
pathStats.maxDepth=3
ensembleAuthName=a, b
IPAuthenticationProvider.usexforwardedfor=true
clientPortListenBacklog=128
clientTcpKeepAlive=true
datadir.autocreate=false
nio.sessionlessCnxnTimeout=3000
snapSizeLimitInKb=1024
secret.knob=1
peerType=participant
`, Config{Config: daemon.Config{
			Server: server.Config{
				MinSessionTimeoutMs: 3000, MaxSessionTimeoutMs: 60000, MaxConnsPerIP: 60, MaxConns: 1000, MaxFrame: 2 << 20,
				SuperDigest: "super:abc=", ReapInterval: time.Second, MaxReap: 7, TopDepth: 3,
				EnsembleNames: []string{"a", "b"}, HandshakeTimeout: 3 * time.Second,
			},
			Operator: adminserver.Config{
				FourLetterWords: []string{"stat", "ruok", "*"}, CommandURL: "/zk/commands", Interval: 5 * time.Millisecond,
				NoRestore: true, NoSnapshot: true, NoRuntimeStats: true, ForwardedFor: true,
			},
			Clients: daemon.ClientConfig{Plain: daemon.Address{Host: "127.0.0.1"}, Backlog: 128, KeepAlive: true},
			Peers:   daemon.PeerConfig{AllInterfaces: true},
			Admin: daemon.AdminConfig{
				HTTP: daemon.HTTPPort{Address: daemon.Address{Host: "localhost", Port: 9090}}, Idle: time.Second,
			},
			SnapshotBytes: 1 << 20,
		}, ZooCfg: zoocfg.Config{ClientAddress: "127.0.0.1"}, AdminDisabled: true, DataDirMustExist: true,
			Unknown: []string{"secret.knob"}}},
		{"TLS", `
secureClientPort=2281
secureClientPortAddress=127.0.0.1
client.portUnification=true
client.certReload=false
ssl.keyStore.location=/k.p12
ssl.keyStore.password=secret
ssl.keyStore.type=PKCS12
ssl.trustStore.location=/t.pem
ssl.trustStore.passwordPath=/pw
ssl.clientAuth=want
ssl.protocol=TLSv1.3
ssl.enabledProtocols=TLSv1.3
ssl.hostnameVerification=false
ssl.clientHostnameVerification=true
ssl.authProvider=x509
X509AuthenticationProvider.superUser=CN=root
netty.server.outstandingHandshake.limit=250
sslQuorum=true
portUnification=true
ssl.quorum.keyStore.location=/q.pem
ssl.quorum.trustStore.location=/qt.pem
ssl.quorum.clientHostnameVerification=false
ssl.quorum.allowReverseDnsLookup=true
admin.forceHttps=true
admin.portUnification=true
admin.needClientAuth=true
`, Config{Config: daemon.Config{
			Server:  server.Config{X509SuperUser: "CN=root", MaxTLSHandshakes: 250},
			Clients: daemon.ClientConfig{Secure: daemon.Address{Host: "127.0.0.1", Port: 2281}},
		}, TLS: TLS{Unified: true,
			Client: certs.Options{Key: certs.Store{File: "/k.p12", Password: "secret", Type: "PKCS12"}, Trust: certs.Store{File: "/t.pem", PasswordFile: "/pw"},
				ClientAuth: certs.ClientAuthWant, Versions: certs.Versions{Min: tls.VersionTLS13, Max: tls.VersionTLS13}, AnyServerName: true, CheckClientName: true,
				Fixed: true},
			Quorum: true, QuorumUnified: true, AnyPeerName: true, AdminOnly: true, AdminUnified: true, AdminClientAuth: true,
			Peer: certs.Options{Key: certs.Store{File: "/q.pem"}, Trust: certs.Store{File: "/qt.pem"}, ReverseDNS: true}}}},
		{"an empty whitelist, default timeouts", "4lw.commands.whitelist=\nminSessionTimeout=-1", Config{Config: daemon.Config{Operator: adminserver.Config{FourLetterWords: []string{}}}}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			got, err := Load(write(t, tc.text))
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(tc.want, *got, onlyValues, cmpopts.IgnoreFields(Config{}, "DataDir", "System", "ZooCfg.DataDir", "ZooCfg.Warnings")); diff != "" {
				t.Error(diff)
			}
		})
	}
}

// TestMistakes: one sentence that names the key and the fix.
func TestMistakes(t *testing.T) {
	for text, want := range map[string]string{
		"tickTime=fast":                     ":1: tickTime=fast is not a number in milliseconds, such as 2000; give one from 1 to 107374182",
		"\ntickTime=0":                      ":2: tickTime=0 is not a number in milliseconds, such as 2000; give one from 1 to 107374182",
		"clientPort=99999":                  ":1: clientPort=99999 is not a port; give a number from 1 to 65535",
		"dataDir=":                          ":1: dataDir= is empty; give a value or remove it",
		"dataDir /\ndataDir=":               ":2: dataDir= is empty; give a value or remove it",
		"secureClientPort=x":                ":1: secureClientPort=x is not a port; give a number from 1 to 65535",
		"secureClientPortAddress=127.0.0.1": ": secureClientPortAddress is set without secureClientPort; add the port, or remove the address",
		"sslQuorum=maybe":                   ":1: sslQuorum=maybe is neither true nor false; give one of them",
		"ssl.clientAuth=maybe":              ":1: ssl.clientAuth=maybe is invalid; use none, want or need",
		"ssl.keyStore.type=BCFKS": ":1: ssl.keyStore.type=BCFKS is an unsupported BouncyCastle format; convert the store with keytool -importkeystore" +
			" -deststoretype PKCS12 and use PKCS12",
		"ssl.quorum.enabledProtocols=SSLv3": `:1: ssl.quorum.enabledProtocols=SSLv3 lists "SSLV3", which is not a supported TLS version; choose from TLSv1.2,TLSv1.3`,
		"ssl.protocol=SSL":                  ":1: ssl.protocol=SSL is not a supported TLS version; use TLSv1.2 or TLSv1.3",
		"ssl.ciphersuites=ROT13": ":1: ssl.ciphersuites=ROT13 lists no supported cipher suite; use, for example," +
			" TLS_AES_128_GCM_SHA256,TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
		"ssl.crl=true":                                   ":1: ssl.crl=true enables revocation checks, which are not supported; remove it, and use short-lived certificates",
		"ssl.authProvider=mine":                          ":1: ssl.authProvider=mine names a custom class, which can't be loaded; only x509 is supported",
		"quorum.auth.enableSasl=yes":                     ":1: quorum.auth.enableSasl=yes is neither true nor false; give one of them",
		"minSessionTimeout=9000\nmaxSessionTimeout=8000": ": minSessionTimeout=9000 is above maxSessionTimeout=8000; lower the first or raise the second",
		"server.65535=h:2888:3888":                       ":1: server.65535=h:2888:3888 has no server ID from 0 to 65534 after the dot; the form is server.N=host:2888:3888;2181",
		"server.x=h:1:2":                                 ":1: server.x=h:1:2 has no server ID from 0 to 65534 after the dot; the form is server.N=host:2888:3888;2181",
		"server.1=h":                                     ":1: server.1=h has no host and port; the form is server.N=host:2888:3888;2181",
		"server.1=:2888:3888":                            ":1: server.1=:2888:3888 has no host and port; the form is server.N=host:2888:3888;2181",
		"server.1=h:28x:3888":                            `:1: server.1=h:28x:3888 has "28x" instead of a port from 1 to 65535; the form is server.N=host:2888:3888;2181`,
		"server.1=h:1:2:king":                            ":1: server.1=h:1:2:king has a role that is neither participant nor observer; the form is server.N=host:2888:3888;2181",
		"server.1=h:1:2:3":                               ":1: server.1=h:1:2:3 has too many ports; the form is server.N=host:2888:3888;2181",
		"server.1=h:1:2;x":                               ":1: server.1=h:1:2;x has no client port after the semicolon; the form is server.N=host:2888:3888;2181",
		"server.1=h:1:2\nserver.2=h:1:3":                 ": server.1 and server.2 have the same address h:1; every server has its own",
	} {
		file := write(t, text)
		c, err := Load(file)
		if err == nil {
			if err = c.TLS.ClientError; err == nil {
				err = c.TLS.PeerError
			}
		}
		var e *zoocfg.Error
		if !errors.As(err, &e) || err.Error() != file+want {
			t.Errorf("%q:\n got %v\nwant %s", text, err, file+want)
		}
	}
	if _, err := Load("/none/zoo.cfg"); err == nil || err.Error() != "/none/zoo.cfg: the configuration file cannot be read (no such file or directory); give the path of a zoo.cfg" {
		t.Error(err)
	}
}

func TestMyID(t *testing.T) {
	file := write(t, "server.1=h:1:2")
	myid := filepath.Join(filepath.Dir(file), "myid")
	for text, want := range map[string]uint64{" 3\n": 3, "0": 0, "65534": 65534} {
		if err := os.WriteFile(myid, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if c, err := Load(file); err != nil || c.ZooCfg.MyID != want || !c.ZooCfg.HasMyID {
			t.Errorf("%q: %v", text, err)
		}
	}
	for _, text := range []string{"", "65535", "one", "-1"} {
		if err := os.WriteFile(myid, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := Load(file); err == nil || !strings.Contains(err.Error(), "it must hold the server ID, from 0 to 65534") {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestDynamicFile(t *testing.T) {
	dynamic := filepath.Join(t.TempDir(), "zoo.cfg.dynamic")
	if err := os.WriteFile(dynamic, []byte("server.1=h:1:2;3\nversion=100000000\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := Load(write(t, "dynamicConfigFile="+dynamic))
	if err != nil || len(c.ZooCfg.Servers) != 1 || c.ZooCfg.Servers[0].ClientPort != 3 {
		t.Errorf("%+v, %v", c, err)
	}
	if _, err := Load(write(t, "dynamicConfigFile="+dynamic+"\nserver.2=h:1:2")); err == nil || !strings.Contains(err.Error(), "server.2 must be in the file that dynamicConfigFile names") {
		t.Error(err)
	}
}

func FuzzLoad(f *testing.F) {
	f.Add("server.1=h:2888:3888;2181\ntickTime=2000\n")
	f.Add("server.1=[::1]:1:2:participant;[::]:3\\\n")
	f.Add(`a\u00e9=\u12`)
	f.Fuzz(func(t *testing.T, text string) {
		if strings.Contains(text, "dynamicConfigFile") || strings.Contains(text, "dataDir") {
			t.Skip("it would read other files")
		}
		c := New()
		_ = c.load(write(t, text), func(string) string { return "" }) // it must not panic
		for _, s := range c.ZooCfg.Servers {
			if s.ID == 0 || s.PeerPort == 0 || s.Host == "" {
				t.Errorf("%+v", s)
			}
		}
	})
}
