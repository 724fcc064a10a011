package zoocfg

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func checkError(t *testing.T, of string, err error, want string) {
	t.Helper()
	if want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
		t.Errorf("%s:\n got %v\nwant %s", of, err, want)
	}
}

// TestShell: what people write into java.env comes to what a shell makes of it.
func TestShell(t *testing.T) {
	env := map[string]string{"JVMFLAGS": "-Dold=1", "HOME": "/root"}
	for text, want := range map[string]string{
		`export JVMFLAGS="-Xmx1g $JVMFLAGS"`:                      "-Xmx1g -Dold=1",
		`JVMFLAGS='$JVMFLAGS' # a comment`:                        "$JVMFLAGS",
		`JVMFLAGS+=" -Da=1"; JVMFLAGS="${JVMFLAGS} -Db=2"`:        "-Dold=1 -Da=1 -Db=2",
		"JVMFLAGS=\"-Da=1 \\\n  -Db=2\"":                          "-Da=1   -Db=2",
		"JVMFLAGS=\"-Da=1\n-Db=2\"":                               "-Da=1\n-Db=2",
		"#!/bin/sh\r\nset -e\r\nexport JVMFLAGS=-Da=$HOME/x\r\n":  "-Da=/root/x",
		`export JVMFLAGS="${NONE:-none} ${HOME:+home} ${HOME-x}"`: "none home /root",
		`export A=1 JVMFLAGS=-Da=\"b\" JAVA_HOME`:                 `-Da="b"`,
		`JVMFLAGS="a\b\$c\"d"`:                                    `a\b$c"d`,
		`JVMFLAGS="-Da=$(hostname -f | tr "a" ")") -Db=1"`:        `-Da=$() -Db=1`,
		"JVMFLAGS=-Da=`whoami`":                                   `-Da=$()`,
		"if [ -f x ]; then\nexport JVMFLAGS=-Da=1\nfi":            "-Dold=1 skipped 2",
		`[ -z "$JVMFLAGS" ] && export JVMFLAGS=-Da=1`:             "-Dold=1 skipped 1 1",
		`unset JVMFLAGS`:                                          "-Dold=1 skipped 1",
		"if [ -f x ]; then\nJAVA_HOME=1\nfi\nJVMFLAGS=1":          "1",
		`JVMFLAGS="no end`:                                        "syntax error",
		`JVMFLAGS=${`:                                             "syntax error",
		`export "JVMFLAGS=-Da=1" HOME`:                            "-Da=1",
		`JVMFLAGS="${HOME:?} ${HOME%t} ${#HOME} $((1+2))"`:        "/root $() $() $()",
		"# Gr\xf6\xdfe\nJVMFLAGS=":                                "",
		`export FLAGS=(-Da=1 -Db=2)`:                              "-Dold=1 skipped 1",
		"for f in -Da=1; do\nJVMFLAGS=$f\ndone":                   "-Dold=1 skipped 1 2",
		"read -r A <<END\n-Da=1\nEND":                             "-Dold=1 skipped 1",
		"f() {\nJVMFLAGS=1\n}\n(JVMFLAGS=2)":                      "-Dold=1 skipped 2 4",
	} {
		s := shell{getenv: func(name string) string { return env[name] }, vars: map[string]string{}}
		err := s.run(text)
		got := s.get("JVMFLAGS")
		if err != nil {
			got = "syntax error"
		}
		if len(s.skipped) > 0 {
			got += " skipped"
		}
		for _, line := range s.skipped {
			got += " " + string(rune('0'+line.number))
		}
		if got != want {
			t.Errorf("%s\n got %q\nwant %q", text, got, want)
		}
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
		{"a limit", "", "", map[string]string{"SERVER_JVMFLAGS": "-Xmx300m -Djute.maxbuffer=4000000"}, "MaxFrame=4000000", nil},
		{"the other variable wins", "", "", map[string]string{"SERVER_JVMFLAGS": "-Djute.maxbuffer=4000000", "JVMFLAGS": "-Djute.maxbuffer=2000000"}, "MaxFrame=2000000", nil},
		{"the file wins", "skipACL=no", "", map[string]string{"JVMFLAGS": "-Dzookeeper.skipACL=yes"}, "", nil},
		{"but not where ZooKeeper does not look there", "readonlymode.enabled=false", "", map[string]string{"JVMFLAGS": "-Dreadonlymode.enabled=true"}, "ReadOnlyMode=true", nil},
		{"without a value", "", "", map[string]string{"JVMFLAGS": "-Dzookeeper.clientTcpKeepAlive"}, "warns", nil},
		{"names that mean nothing", "", "", map[string]string{"JVMFLAGS": "-DskipACL=yes -Dzookeeper.zookeeper.skipACL=yes -Dzookeeper.tickTime=1 -Dzookeeper.jute.maxbuffer=5000 -Dzookeeper.snapCount=1 -Dcom.sun.x"},
			"", []string{"skipACL", "zookeeper.zookeeper.skipACL", "zookeeper.tickTime", "zookeeper.jute.maxbuffer", "zookeeper.snapCount", "com.sun.x"}},
		{"java.env", "", `export SERVER_JVMFLAGS="$SERVER_JVMFLAGS -Dzookeeper.maxCnxns=5"`, map[string]string{"SERVER_JVMFLAGS": "-Djute.maxbuffer=4000000"},
			"MaxCnxns=5 MaxFrame=4000000", nil},
		{"java.env names its folder", "", `JVMFLAGS="-Djava.security.auth.login.config=$ZOOCFGDIR/jaas.conf"`, nil, "Security.JAASFile=DIR/jaas.conf Security.JAASFromJVM=true", nil},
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
			c.DataDir, c.Text, c.Properties, c.System = "", "", nil, nil
			if got := strings.ReplaceAll(describe(c), dir, "DIR"); got != tc.want || !slices.Equal(ignored, tc.ignored) {
				t.Errorf("%q, ignored %q; want %q, %q", got, ignored, tc.want, tc.ignored)
			}
		})
	}
	c, err := LoadWith("", func(name string) string { return map[string]string{"JVMFLAGS": "-Dzookeeper.maxCnxns=5"}[name] })
	if err != nil || c.MaxCnxns != 5 || !maps.Equal(c.given, map[string]bool{"maxCnxns": true}) {
		t.Errorf("without a file: %+v, %v", c, err)
	}
}

func FuzzShell(f *testing.F) {
	f.Add("export JVMFLAGS=\"$JVMFLAGS -Da=${B:-c}\"\nif x; then `y`; fi")
	f.Add(`A=$((1+2)) B='c`)
	f.Fuzz(func(t *testing.T, text string) {
		s := shell{getenv: func(string) string { return "" }, vars: map[string]string{}}
		_ = s.run(text) // it must end, and not panic
	})
}
