package serve

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gopherwood/internal/coord/cli/clitest"
	"gopherwood/internal/coord/config"
	"gopherwood/internal/platform/cliutil"
)

func TestWarnOfKeys(t *testing.T) {
	var out bytes.Buffer
	s := &settings{Config: &config.Config{Ignored: []string{"preAllocSize"}, Unknown: []string{"no.such.key"}}}
	s.explainKeys(slog.New(slog.NewTextHandler(&out, nil)))
	for _, want := range []string{"preAllocSize is ignored: the Raft log", "no.such.key is an unknown key"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("no %q in\n%s", want, &out)
		}
	}
}

// TestStockFiles: what ZooKeeper's sample, images and charts write brings no warning: there is nothing to do about it.
func TestStockFiles(t *testing.T) {
	t.Setenv("JVMFLAGS", "-Xmx1g -Dzookeeper.log.dir=/logs -Dcom.sun.management.jmxremote")
	for _, text := range []string{
		"tickTime=2000\ninitLimit=10\nsyncLimit=5\nclientPort=2181",
		"dataLogDir=/datalog\ntickTime=2000\ninitLimit=5\nsyncLimit=2\nautopurge.snapRetainCount=3\nautopurge.purgeInterval=0\nmaxClientCnxns=60\n" +
			"standaloneEnabled=true\nadmin.enableServer=true\nserver.1=localhost:2888:3888;2181",
		"4lw.commands.whitelist=srvr, mntr, ruok\nclientPort=2181\nreconfigEnabled=true\nglobalOutstandingLimit=1000\npreAllocSize=65536\nsnapCount=10000\n" +
			"commitLogCount=500\nsnapSizeLimitInKb=4194304\nmaxCnxns=0\nquorumListenOnAllIPs=false\nadmin.serverPort=8080\n" +
			"metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider\nmetricsProvider.httpPort=7000\nmetricsProvider.exportJvmInfo=true",
	} {
		s, err := resolveArgs(t, "--config", clitest.ZooCfg(t, text, "1"))
		if err != nil {
			t.Error(err)
			continue
		}
		var out bytes.Buffer
		s.explainKeys(slog.New(slog.NewTextHandler(&out, nil)))
		if strings.Contains(out.String(), "level=WARN") || !strings.Contains(out.String(), `properties="[zookeeper.log.dir com.sun.management.jmxremote]"`) {
			t.Errorf("%s\nbrings\n%s", text, &out)
		}
	}
}

func TestDataDirMustExist(t *testing.T) {
	file := filepath.Join(t.TempDir(), "zoo.cfg")
	missing := filepath.Join(t.TempDir(), "missing")
	if err := os.WriteFile(file, []byte("datadir.autocreate=false\ndataDir="+missing+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	_, err := resolveArgs(t, "--config", file)
	if cliutil.ExitCode(err) != cliutil.ExitUsage || !strings.Contains(cliutil.Explain(err), "datadir.autocreate=false; create it") {
		t.Errorf("%v", err)
	}
	if err := os.Mkdir(missing, 0o700); err != nil {
		t.Fatal(err)
	}
	if _, err := resolveArgs(t, "--config", file); err != nil {
		t.Error(err)
	}
}
