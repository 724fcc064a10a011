package zoocfg

import "testing"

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
			got += " " + string(rune('0'+line.Line))
		}
		if got != want {
			t.Errorf("%s\n got %q\nwant %q", text, got, want)
		}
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
