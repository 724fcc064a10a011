package config

import "testing"

// TestValues: what becomes of lines that people write, in ZooKeeper 3.9.5 and here.
func TestValues(t *testing.T) {
	const ends, nothing = "ends", ""
	for _, tc := range []struct{ line, there, here string }{
		// numbers: decimal in the file's own keys, any of Java's forms in the others
		{"tickTime=0x7d0", ends, ends},
		{"tickTime=010", "10", "Server.TickMs=10"},
		{"tickTime=+2000", "2000", "Server.TickMs=2000"},
		{"tickTime=2_000", ends, ends},
		{"tickTime=", ends, ends},
		{"tickTime=0", ends, ends},
		{"tickTime=2000 # ms", ends, ends},
		{"minSessionTimeout=0", "any", "Server.MinSessionTimeoutMs=1"},
		{"minSessionTimeout=-1", "2 ticks", nothing},
		{"maxSessionTimeout=-1", "20 ticks", nothing},
		{"maxClientCnxns=0", "no limit", nothing},
		{"maxClientCnxns=-1", "no limit", "warns"},
		{"maxClientCnxns=many", ends, ends},
		{"initLimit=0", "fine for a lone server", "Ignored=[initLimit]"},
		{"clientPort=0", "any free port", nothing},
		{"clientPort=65536", ends, ends},
		{"secureClientPort=0", "any free port", ends}, // without it there would be a port without TLS
		{"jute.maxbuffer=0x200000", "read from -D alone", "Server.MaxFrame=2097152"},
		{"jute.maxbuffer=52428800", "read from -D alone", "Server.MaxFrame=52428800"},
		{"jute.maxbuffer=0x7fffffff", "read from -D alone", "Server.MaxFrame=67108864 warns"},
		{"jute.maxbuffer=4MB", "read from -D alone", "warns"},
		{"znode.container.checkIntervalMs=010", "read from -D alone", "Server.ReapInterval=8ms"},
		{"maxCnxns=-5", "no limit", "warns"},
		{"globalOutstandingLimit=0", "one at a time", "Server.Throttle.GlobalOutstanding=1 warns"},
		{"request_throttle_max_requests=-1", "no limit", "warns"},
		{"throttled_op_wait_time=-5", "no limit", "warns"},
		{"largeRequestThreshold=-1", "none", nothing},
		{"largeRequestThreshold=-2", "the default", "warns"},
		{"largeRequestMaxBytes=0", "the default", "warns"},
		{"connection_throttle_tokens=-1", "nobody gets in", "warns"},
		{"connection_throttle_fill_time=0", "fails", "Server.Throttle.FillTimeMs=1 warns"},
		{"connection_throttle_global_session_weight=0", "the default", "warns"},
		{"connection_throttle_drop_increase=0.5", "0.5", "Server.Throttle.DropIncrease=0.5"},
		{"connection_throttle_drop_increase=2", "2", "Server.Throttle.DropIncrease=1 warns"},
		{"connection_throttle_decrease_ratio=NaN", "the default", "warns"},
		{"connection_throttle_decrease_ratio=half", ends, ends},
		{"enforce.auth.schemes=,sasl,", "sasl", "Auth.EnforceSchemes=[sasl]"},
		{"enforce.auth.schemes=,", "none", nothing},
		{"admin.idleTimeout=0", "no limit", "Admin.Idle=596h31m23.647s"},
		{"admin.serverPort=0", "some port", "AdminDisabled=true warns"},
		{"admin.serverPort=http", "8080", "warns"},
		{"admin.serverPort=99999", "no admin port", "AdminDisabled=true warns"},
		// words
		{"skipACL=yes", "no ACLs", "Server.Security.SkipACL=true"},
		{"skipACL=true", "ACLs", "warns"},
		{"skipACL=YES", "ACLs", "warns"},
		{"skipACL=", "ACLs", "warns"},
		{"skipACL=no", "ACLs", nothing},
		{"admin.enableServer=false", "none", "AdminDisabled=true"},
		{"admin.enableServer=FALSE", "there is one", "AdminDisabled=true"},
		{"admin.enableServer=no", "there is one", ends},
		{"enforceQuota=TRUE", "true", "Server.EnforceQuota=true"},
		{"enforceQuota=1", "false", ends},
		{"admin.snapshot.enabled=no", "false", ends},
		{"metricsProvider.exportJvmInfo=off", "false", "Operator.NoRuntimeStats=true warns"},
		{"kerberos.removeRealmFromPrincipal=True", "false", "warns"},
		{"reconfigEnabled=True", "true", "Server.Reconfig=true"},
		{"reconfigEnabled=yes", ends, ends},
		{"standaloneEnabled=0", ends, ends},
		{"peerType=Observer", "observer", nothing},
		{"peerType=king", ends, ends},
		{"ssl.clientAuth=maybe", "fails", ends},
		{"DigestAuthenticationProvider.superDigest=", "no super user", "warns"},
		{"DigestAuthenticationProvider.superDigest=secret", "no super user", "warns"},
		{"admin.commandURL=commands", "no commands", "warns"},
		{"ssl.context.supplier.class=", "none", nothing},
		{"ssl.crl=true", "revoked ones are refused", ends},
		{"quorum.auth.enableSasl=true", "SASL between servers", "Auth.Quorum.Enabled=true"},
		// addresses
		{"clientPortAddress=[::1]", "::1", "Clients.Plain.Host=::1"},
		{"clientPortAddress=::1", "::1", "Clients.Plain.Host=::1"},
		{"clientPortAddress=fe80::1%eth0", "with its zone", "Clients.Plain.Host=fe80::1%eth0"},
		{"clientPortAddress=127.1", "127.0.0.1", "Clients.Plain.Host=127.0.0.1"},
		{"clientPortAddress=", "loopback", "Clients.Plain.Host=127.0.0.1 warns"},
		{"secureClientPortAddress=[fe80::1%2]", "with its zone", "Clients.Secure.Host=fe80::1%2"},
		{"admin.serverAddress=[::]", "all", "Admin.HTTP.Host=::"},
		{"metricsProvider.httpHost=zoo1", "zoo1", "Admin.Metrics.Host=zoo1"},
		// lines that do nothing there
		{"zookeeper.skipACL=yes", nothing, "warns"},
		{"zookeeper.DigestAuthenticationProvider.superDigest=super:x", nothing, "warns"},
		{"zookeeper.superUser.1=bob", nothing, "warns"},
		{"zookeeper.admin.enableServer=false", nothing, "warns"},
		{"zookeeper.tickTime=1", nothing, "warns"},
		{"zookeeper.no.such=1", nothing, "Unknown=[zookeeper.no.such]"},
		{"no.such=1", nothing, "Unknown=[no.such]"},
		{"metricsProvider.no.such=1", nothing, "Ignored=[metricsProvider.no.such]"},
		{"tickTime=1000\ntickTime=2000", "2000", "Server.TickMs=2000"},
	} {
		if got := said(tc.line); got != tc.here {
			t.Errorf("%q: %q, want %q (there: %s)", tc.line, got, tc.here, tc.there)
		}
	}
}

// TestQuorum: group and weight lines are taken if they come to a plain majority.
func TestQuorum(t *testing.T) {
	const three = "server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2\n"
	for lines, want := range map[string]string{
		three + "group.1=1:2:3": "",
		three + "group.1=1:2:3\nweight.1=1\nweight.2=1\nweight.3=1": "",
		three + "group.1=1:2:3\nweight.1=5\nweight.2=5\nweight.3=5": "",
		three + "group.1=1\ngroup.2=2\ngroup.3=3":                   "",
		three + "group.1=1:2:3\nserver.4=d:1:2:observer":            "",
		three + "group.1=1:2:3\nweight.1=3":                         "the servers 1 are a quorum, and only simple majority quorums",
		three + "group.1=1:2:3\nweight.3=0":                         "the servers 1, 3 are not a quorum, and",
		three + "group.1=1:2\ngroup.2=3":                            "the servers 1, 2 are not a quorum, and",
		three + "group.1=1:2":                                       "server.3 is in no group",
		three + "group.1=1:2:3\ngroup.2=3":                          "server 3 is in several groups; leave it in one",
		three + "group.1=1,2,3":                                     "the form is group.N=1:2:3",
		three + "group.1=1:2:3\nweight.1=-1":                        "weight.1=-1 is not a weight",
		three + "group=1:2:3":                                       "group has no number after the dot",
	} {
		_, err := Load(write(t, lines))
		checkError(t, lines, err, want)
	}
}

func TestPeerType(t *testing.T) {
	if c, err := Load(write(t, "peerType=Observer")); err != nil || !c.ZooCfg.Observer {
		t.Errorf("%+v, %v", c, err)
	}
}
