package config

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gopherwood/internal/coord/zoocfg"
)

func checkError(t *testing.T, of string, err error, want string) {
	t.Helper()
	if want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
		t.Errorf("%s:\n got %v\nwant %s", of, err, want)
	}
}

// TestSystemProperties: -D in the environment and in java.env does what it does in ZooKeeper.
func TestSystemProperties(t *testing.T) {
	for _, tc := range []struct {
		name, file, javaEnv string
		env                 map[string]string
		want                string // as said() has it
		ignored             []string
	}{
		{"a limit", "", "", map[string]string{"SERVER_JVMFLAGS": "-Xmx300m -Djute.maxbuffer=4000000"}, "Server.MaxFrame=4000000", nil},
		{"the other variable wins", "", "", map[string]string{"SERVER_JVMFLAGS": "-Djute.maxbuffer=4000000", "JVMFLAGS": "-Djute.maxbuffer=2000000"}, "Server.MaxFrame=2000000", nil},
		{"the file wins", "skipACL=no", "", map[string]string{"JVMFLAGS": "-Dzookeeper.skipACL=yes"}, "", nil},
		{"but not where ZooKeeper does not look there", "readonlymode.enabled=false", "", map[string]string{"JVMFLAGS": "-Dreadonlymode.enabled=true"}, "Server.ReadOnly=true", nil},
		{"without a value", "", "", map[string]string{"JVMFLAGS": "-Dzookeeper.clientTcpKeepAlive"}, "warns", nil},
		{"names that mean nothing", "", "", map[string]string{"JVMFLAGS": "-DskipACL=yes -Dzookeeper.zookeeper.skipACL=yes -Dzookeeper.tickTime=1 -Dzookeeper.jute.maxbuffer=5000 -Dzookeeper.snapCount=1 -Dcom.sun.x"},
			"", []string{"skipACL", "zookeeper.zookeeper.skipACL", "zookeeper.tickTime", "zookeeper.jute.maxbuffer", "zookeeper.snapCount", "com.sun.x"}},
		{"java.env", "", `export SERVER_JVMFLAGS="$SERVER_JVMFLAGS -Dzookeeper.maxCnxns=5"`, map[string]string{"SERVER_JVMFLAGS": "-Djute.maxbuffer=4000000"},
			"Server.MaxFrame=4000000 Server.MaxConns=5", nil},
		{"java.env names its folder", "", `JVMFLAGS="-Djava.security.auth.login.config=$ZOOCFGDIR/jaas.conf"`, nil, "Auth.JAASFile=DIR/jaas.conf Auth.JAASFromJVM=true", nil},
		{"command substitution", "", `JVMFLAGS="-Dzookeeper.maxCnxns=$(nproc) -Dx=$(nproc)"`, nil, "warns", []string{"x"}},
		{"a wrong value", "", "", map[string]string{"JVMFLAGS": "-Dzookeeper.connection_throttle_decrease_ratio=half"}, "ends", nil},
	} {
		t.Run(tc.name, func(t *testing.T) {
			file := write(t, tc.file)
			dir := filepath.Dir(file)
			if err := os.WriteFile(filepath.Join(dir, "java.env"), []byte(tc.javaEnv), 0o600); err != nil {
				t.Fatal(err)
			}
			c, err := LoadWith(file, func(name string) string { return tc.env[name] })
			if err != nil {
				if !strings.Contains(err.Error(), "JVMFLAGS: -D") || tc.want != "ends" {
					t.Error(err)
				}
				return
			}
			ignored := c.Properties
			c.DataDir, c.Operator.ConfigText, c.Properties, c.System, c.ZooCfg = "", "", nil, nil, zoocfg.Config{}
			if got := strings.ReplaceAll(describe(c), dir, "DIR"); got != tc.want || !slices.Equal(ignored, tc.ignored) {
				t.Errorf("%q, ignored %q; want %q, %q", got, ignored, tc.want, tc.ignored)
			}
		})
	}
	c, err := LoadWith("", func(name string) string { return map[string]string{"JVMFLAGS": "-Dzookeeper.maxCnxns=5"}[name] })
	if err != nil || c.Server.MaxConns != 5 || !maps.Equal(c.givenKeys, map[string]bool{"maxCnxns": true}) {
		t.Errorf("without a file: %+v, %v", c, err)
	}
}
