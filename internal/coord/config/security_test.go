package config

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gopherwood/internal/platform/certs"
)

type table = map[string]string

// loadAmong loads a zoo.cfg with other files beside it. HERE stands for their directory.
func loadAmong(t *testing.T, cfg string, files, env table) (*Config, error) {
	t.Helper()
	file := write(t, cfg)
	expand := strings.NewReplacer("HERE/", filepath.Dir(file)+"/").Replace
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(filepath.Dir(file), name), []byte(expand(text)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return LoadWith(file, func(name string) string { return expand(env[name]) })
}

func checkWarning(t *testing.T, of string, c *Config, want string) {
	t.Helper()
	if got := strings.Join(c.Warnings, "\n"); !strings.Contains(got, want) || want == "" && got != "" {
		t.Errorf("%s: warns %q, want %q", of, got, want)
	}
}

// Each variable counts, and wins over those before it on Java's command line.
func TestJavaVariables(t *testing.T) {
	env := table{}
	for i, name := range strings.Fields(`JAVA_TOOL_OPTIONS JDK_JAVA_OPTIONS SERVER_JVMFLAGS KAFKA_HEAP_OPTS KAFKA_JVM_PERFORMANCE_OPTS
		KAFKA_GC_LOG_OPTS KAFKA_JMX_OPTS KAFKA_LOG4J_OPTS KAFKA_OPTS EXTRA_ARGS JVMFLAGS _JAVA_OPTIONS`) {
		env[name] = fmt.Sprint("-Xmx1g -Dzookeeper.maxCnxns=", i+1)
		if c, err := loadAmong(t, "", nil, env); err != nil || c.Server.MaxConns != i+1 {
			t.Errorf("%s: %+v, %v", name, c, err)
		}
	}
}

func TestWhereFlagsComeFrom(t *testing.T) {
	const (
		flag    = "-Djava.security.auth.login.config="
		set     = `SERVER_JVMFLAGS="` + flag + `/jaas"`
		refusal = ":1: -Djava.security.auth.login.config is set under a condition or by a command"
	)
	host, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	script := func(text string) table { return table{"java.env": text, "more.sh": set, "flags": flag + "/jaas\n"} }
	for name, c := range map[string]struct {
		files, env      table
		jaas, warn, err string
	}{
		"quotes in Java's variables": {env: table{"JAVA_TOOL_OPTIONS": `-Xmx1g "` + flag + `/a b"'/c'`}, jaas: "/a b/c"},
		"one exported by java.env":   {files: script("export JDK_JAVA_OPTIONS=" + flag + "/jaas"), jaas: "/jaas"},
		"@file":                      {files: table{"args": flag + "\"/a b\"\n # " + flag + "/old\n"}, env: table{"JVMFLAGS": "@HERE/args"}, jaas: "/a b"},
		"a missing @file":            {env: table{"JVMFLAGS": "@HERE/args"}, err: "the argument file that JVMFLAGS names cannot be read"},
		"Debian's environment":       {files: table{"environment": "NAME=zookeeper\nJAVA_OPTS=\"" + flag + "/$NAME\""}, jaas: "/zookeeper"},
		"JAVA_OPTS of the process":   {env: table{"JAVA_OPTS": flag + "/jaas"}},
		"the order of files":         {files: table{"environment": "A=1", "zookeeper-env.sh": "A=${A}2", "java.env": "JVMFLAGS=" + flag + "/${A}3"}, jaas: "/123"},
		"source":                     {files: script("source $ZOOCFGDIR/more.sh"), jaas: "/jaas"},
		"a dot if the file exists":   {files: script("[ -f HERE/more.sh ] && . HERE/more.sh"), jaas: "/jaas"},
		"the same with if":           {files: script("if [ -r HERE/more.sh ]; then . HERE/more.sh; fi"), jaas: "/jaas"},
		"the same with [[":           {files: script("[[ -r HERE/more.sh ]] && . HERE/more.sh"), jaas: "/jaas"},
		"under two conditions":       {files: script("if a; then if [ -r HERE/more.sh ]; then . HERE/more.sh; fi; fi"), err: "more.sh" + refusal},
		"a syntax error":             {files: script("A=1\nif true; then " + set), err: "cannot be read (shell syntax error at 2:1"},
		"a file that sources itself": {files: script(". HERE/java.env\n" + set), jaas: "/jaas"},
		"source with a command":      {files: script(`. "$(dirname "$0")/more.sh"`), warn: "java.env:1 sources a file whose path has the output of a command"},
		"$(cat)":                     {files: script(`JVMFLAGS="$(cat HERE/flags) -Xmx1g"`), jaas: "/jaas"},
		"backquotes":                 {files: script("JVMFLAGS=`cat $ZOOBINDIR/flags`"), jaas: "/jaas"},
		"the host name":              {files: script("JVMFLAGS=" + flag + "/$HOSTNAME/$(hostname)"), jaas: "/" + host + "/" + host},
		"$(cat) of a missing file":   {files: script(`JVMFLAGS="$(cat HERE/missing)"`), err: "missing: this file, which"},
		"$(cat) of a directory":      {files: script(`A=$(cat HERE/.)`), err: "java.env uses, cannot be read"},
		"a guarded $(cat)":           {files: script(`[ -f HERE/missing ] && A=$(cat HERE/missing)`)},
		"an unused default":          {files: script("A=1\nB=${A:-$(cat HERE/missing)}")},
		"$(cat) of an unknown path":  {files: script(`JVMFLAGS=$(cat $(pwd)/flags)`), warn: "has the output of a command"},
		"source of a missing file":   {files: script(". HERE/missing"), err: "missing: this file of JVM flags cannot"},
		"source of a directory":      {files: script(". HERE/."), err: "is a directory"},
		"a guarded missing file":     {files: script("[ -f HERE/missing ] && . HERE/missing")},
		"a guarded directory":        {files: script("if [ -f HERE/. ]; then . HERE/.; fi")},
		"source after a guarded one": {files: script("[ -f HERE/a ] && . HERE/a\n. HERE/b"), err: "b: this file"},
		"a command in a value":       {files: script("JVMFLAGS=" + flag + "$(find-jaas)"), err: "-Djava.security.auth.login.config uses the output of a command"},
		"under if":                   {files: script(`if [ -n "$SECURE" ]; then ` + set + "; fi"), err: "java.env" + refusal},
		"after &&":                   {files: script("[ -f /jaas ] && " + set), err: "java.env" + refusal},
		"through another variable":   {files: script("if true; then S=" + flag + "/jaas; fi\nJVMFLAGS=$S"), err: "java.env" + refusal},
		"sourced under a condition":  {files: script(`[ -n "$SECURE" ] && . HERE/more.sh`), err: "more.sh" + refusal},
		"also set unconditionally":   {files: script(set + "\n[ -f /x ] && JVMFLAGS=" + flag + "/x"), jaas: "/jaas", warn: "java.env:2 sets JVM flags with a condition"},
		"a harmless condition":       {files: script("[ -f /x ] && JVMFLAGS=-Dzookeeper.maxCnxns=5"), warn: "java.env:1 sets JVM flags with a condition"},
		"a condition for clients":    {files: script("[ -f /x ] && CLIENT_JVMFLAGS=" + flag + "/x")},
		"-javaagent":                 {env: table{"KAFKA_OPTS": "-javaagent:/jmx.jar=7071:/jmx.yml"}, warn: "-javaagent:/jmx.jar in KAFKA_OPTS is ignored"},
		"jdk.tls":                    {env: table{"JVMFLAGS": "-Djdk.tls.server.protocols=TLSv1.3"}, warn: "-Djdk.tls.server.protocols is ignored, because there is no JDK"},
		"jdk.certpath":               {env: table{"JVMFLAGS": "-Djdk.certpath.disabledAlgorithms=MD5"}, warn: "-Djdk.certpath.disabledAlgorithms is ignored"},
		"javax.net.ssl":              {env: table{"JVMFLAGS": "-Djavax.net.ssl.trustStorePassword=x"}, warn: "-Djavax.net.ssl.trustStorePassword is ignored"},
		"java.security.properties":   {env: table{"JVMFLAGS": "-Djava.security.properties=/hardened"}, warn: "-Djava.security.properties is ignored"},
		"a key of the file":          {env: table{"JVMFLAGS": "-Dzookeeper.quorum.auth.enableSasl=true"}, warn: "write quorum.auth.enableSasl in the configuration file"},
	} {
		got, err := loadAmong(t, "", c.files, c.env)
		if checkError(t, name, err, c.err); err != nil {
			continue
		}
		if checkWarning(t, name, got, c.warn); got.Auth.JAASFile != c.jaas {
			t.Errorf("%s: the JAAS file is %q, want %q", name, got.Auth.JAASFile, c.jaas)
		}
	}
}

func TestShellFileThatIsNoFile(t *testing.T) {
	link := func(file string) error { return os.Symlink(file+".missing", file) }
	directory := func(file string) error { return os.Mkdir(file, 0o700) }
	for _, c := range []struct {
		name   string
		create func(string) error
		err    string
	}{
		{"java.env", link, "java.env: this file of JVM flags cannot be read"},
		{"java.env", directory, "java.env: this file of JVM flags cannot be read"},
		{"environment", link, "environment: this file of JVM flags cannot be read"},
		{"environment", directory, ""},
	} {
		config := write(t, "")
		if err := c.create(filepath.Join(filepath.Dir(config), c.name)); err != nil {
			t.Skip(err) // Windows restricts links
		}
		_, err := Load(config)
		checkError(t, c.name, err, c.err)
	}
}

func TestProtocolsAndSuites(t *testing.T) {
	const v12, v13, gcm = tls.VersionTLS12, tls.VersionTLS13, "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256"
	for _, c := range []struct {
		text      string
		min, max  uint16
		suites    int
		warn, err string
	}{
		{text: "ssl.protocol=TLSv1.3", min: v13, max: v13},
		{text: "ssl.protocol=TLSv1.2", min: v12, max: v12},
		{text: "ssl.protocol=TLS"},
		{text: "ssl.quorum.protocol=TLSv1.3", min: v12, max: v13},
		{text: "ssl.protocol=TLSv1.2,TLSv1.3\nssl.enabledProtocols=TLSv1.3", min: v13, max: v13},
		{text: "ssl.enabledProtocols=TLSv1.2,TLSv1.3\nssl.protocol=TLSv1.3", min: v12, max: v13},
		{text: "ssl.enabledProtocols=TLSv1.2,TLSv1.1,TLSv1", min: v12, max: v12, warn: "versions before TLSv1.2, which stay disabled"},
		{text: "ssl.quorum.enabledProtocols=TLSv1.1,TLSv1.2,TLSv1.3", min: v12, max: v13, warn: "versions before TLSv1.2, which stay disabled"},
		{text: "ssl.ciphersuites=TLS_AES_256_GCM_SHA384", err: "cannot restrict the suites of TLS 1.3"},
		{text: "ssl.ciphersuites=TLS_AES_128_GCM_SHA256,TLS_AES_256_GCM_SHA384," + gcm, suites: 1},
		{text: "ssl.ciphersuites=TLS_ECDHE_RSA_WITH_RC4_128_SHA,TLS_RSA_WITH_3DES_EDE_CBC_SHA," + gcm, suites: 1},
		{text: "ssl.ciphersuites=TLS_ECDHE_RSA_WITH_RC4_128_SHA", err: "lists no supported cipher suite"},
	} {
		got, err := Load(write(t, c.text))
		if err != nil {
			t.Fatal(err)
		}
		o := got.TLS.Client
		if strings.HasPrefix(c.text, "ssl.quorum.") {
			o = got.TLS.Peer
		}
		checkError(t, c.text, cmp.Or(got.TLS.ClientError, got.TLS.PeerError), c.err)
		if checkWarning(t, c.text, got, c.warn); o.Versions != (certs.Versions{Min: c.min, Max: c.max}) || len(o.Suites.IDs) != c.suites {
			t.Errorf("%s: versions %x, suites %x", c.text, o.Versions, o.Suites.IDs)
		}
	}
}

// Only the stages of ZooKeeper's procedure are accepted.
func TestQuorumAuth(t *testing.T) {
	const needsEnable, needsLearner = "need quorum.auth.enableSasl=true", "needs quorum.auth.learnerRequireSasl=true"
	for on, want := range map[[3]bool]string{
		{false, false, false}: "", {true, false, false}: "", {true, true, false}: "", {true, true, true}: "",
		{false, true, false}: needsEnable, {false, false, true}: needsEnable, {false, true, true}: needsEnable, {true, false, true}: needsLearner,
	} {
		text := fmt.Sprintf("quorum.auth.enableSasl=%t\nquorum.auth.learnerRequireSasl=%t\nquorum.auth.serverRequireSasl=%t\n", on[0], on[1], on[2])
		c, err := Load(write(t, text+"quorum.auth.learner.saslLoginContext=Out\nquorum.auth.server.saslLoginContext=In\nquorum.auth.kerberos.servicePrincipal=zk/_HOST"))
		if checkError(t, text, err, want); err == nil && c.Auth.Quorum != (QuorumAuth{on[0], on[1], on[2], "Out", "In", "zk/_HOST"}) {
			t.Errorf("%s: %+v", text, c.Auth.Quorum)
		}
	}
}
