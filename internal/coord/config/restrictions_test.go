package config

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// TestRestrictionsAreAppliedWholeOrRefused tries each line in the file, and as a system property.
func TestRestrictionsAreAppliedWholeOrRefused(t *testing.T) {
	for _, line := range []string{
		"history.exclude=/certs,/tokens  # credentials", "history.exclude=/certs /tokens", "history.exclude=/certs;/tokens",
		"history.exclude=/certs:/tokens", "sessionRequireClientSASLAuth=true # note", "enforce.auth.enabled=yes",
		"admin.forceHttps=1", "admin.needClientAuth=on", "admin.snapshot.enabled=no", "admin.enableServer=false#",
		"audit.enable=yes", "enforceQuota=", "maxCnxns=100;", "4lw.commands.whitelist=ruok #, dump",
		"4lw.commands.whitelist=ruok#,dump", "4lw.commands.whitelist=ruok, #stat, dump",
		"4lw.commands.whitelist=ruok // stat, dump", "4lw.commands.whitelist=ruok ; stat, dump",
		"metricsProvider.httpsPort=7443", "metricsProvider.ssl.keyStore.location=/own.pem",
	} {
		key, _, _ := strings.Cut(line, "=")
		_, err := Load(write(t, line))
		checkError(t, line, err, key)
		env := map[string]string{"JAVA_TOOL_OPTIONS": "'-Dzookeeper." + line + "'"}
		_, err = LoadWith(write(t, ""), func(name string) string { return env[name] })
		checkError(t, "-D"+line, err, key)
	}
	if got := said("ssl.crl=true # note"); got != "ends" {
		t.Errorf("ssl.crl with a comment: %q", got)
	}
}

func TestStrayTextAmongFourLetterWordsIsIgnored(t *testing.T) {
	for _, stray := range []string{"ruok dump", `"*"`, "watches", "@#$%^&*()"} {
		c, err := Load(write(t, "4lw.commands.whitelist="+stray+",,stat,"))
		if err != nil {
			t.Fatalf("%s: %v", stray, err)
		}
		if want := []string{stray, "stat"}; !slices.Equal(c.Operator.FourLetterWords, want) {
			t.Errorf("words %q, want %q", c.Operator.FourLetterWords, want)
		}
		if !strings.Contains(fmt.Sprint(c.Warnings), "not a four-letter word") {
			t.Errorf("%s: warnings %q", stray, c.Warnings)
		}
	}
}

func TestAllExclusionsApply(t *testing.T) {
	env := map[string]string{"JVMFLAGS": "-Dzookeeper.history.exclude=/c"}
	c, err := LoadWith(write(t, "history.exclude=/a\nhistory.exclude=/b"), func(name string) string { return env[name] })
	if err != nil || !slices.Equal(c.Server.HistoryExclude, []string{"/a", "/b", "/c"}) {
		t.Errorf("%+v, %v", c, err)
	}
}

func TestUndecodableShellFileIsRefused(t *testing.T) {
	config := write(t, "")
	text := "JVMFLAGS=-Dzookeeper.sessionRequireClientSASLAuth=true\n\x00"
	if err := os.WriteFile(filepath.Join(filepath.Dir(config), "java.env"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	_, err := Load(config)
	checkError(t, text, err, "java.env: this file of JVM flags cannot be read")
}
