package gopherwood

import (
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gopherwood/internal/platform/test/testenv"
)

// TestTargetsInstallWhatTheyNeed compares the Debian packages in a dry run of each target with the programs it uses.
func TestTargetsInstallWhatTheyNeed(t *testing.T) {
	testenv.NeedProgram(t, "make")
	testenv.NeedProgram(t, "bash")
	const java, python, c = " openjdk-25-jdk-headless maven", " python3 python3-venv", " gcc libc6-dev"
	for target, packages := range map[string]string{
		"test":                "",
		"build":               "",
		"image":               "mmdebstrap",
		"slow":                java,
		"migrate-round-trips": java,
		"upgrade":             "git" + java,
		"clickhouse":          python,
		"console":             "chromium fonts-dejavu-core" + python,
		"upstream":            "python3-dev" + java + python + c,
		"migrate":             "libzookeeper-mt-dev" + java + python + c,
		"faults":              java,
		"systems":             "dnsmasq-base iproute2 postgresql python3-venv" + java,
		"names":               "bind9-dnsutils dnsmasq-base dnsperf haproxy nginx-light prometheus unbound" + java + python,
	} {
		if got, want := installedBy(t, target), slices.Sorted(strings.FieldsSeq(packages)); !slices.Equal(got, want) {
			t.Errorf("make %s installs %v, want %v", target, got, want)
		}
	}
}

// installedBy lists what a target installs on a machine that has nothing.
func installedBy(t *testing.T, target string) (all []string) {
	t.Helper()
	output := func(name string, args ...string) string {
		cmd := exec.Command(name, args...)
		cmd.Env = append(cmd.Environ(), "MAKEFLAGS=")
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("%v: %v", cmd, err)
		}
		return string(out)
	}
	for _, call := range regexp.MustCompile(`(?m)^scripts/deps *(\S*)`).FindAllStringSubmatch(output("make", "--dry-run", "--always-make", target), -1) {
		if call[1] == "" {
			call[1] = "e2e"
		}
		all = append(all, strings.Fields(output("scripts/deps", "--list", call[1]))...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}
