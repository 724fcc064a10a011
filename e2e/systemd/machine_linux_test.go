package systemd

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"

	"gopherwood/e2e/internal/lab"
	"gopherwood/internal/platform/test/poll"
)

// These variables name directories with packages.
const (
	current  = "GOPHERWOOD_PACKAGES"
	released = "GOPHERWOOD_PACKAGES_RELEASED"
)

const (
	// maxWait bounds each command and each wait for a condition.
	maxWait      = 4 * time.Minute
	pollInterval = 250 * time.Millisecond
)

// machine is a root shell on one machine. Its directory has the current packages in dist, and the latest release's as
// OLDER.deb and OLDER.rpm.
type machine struct {
	*testing.T
	lab  *lab.Lab
	id   int    // from 1
	name string // "a" for ID 1
}

// boot starts machines until the test ends.
func boot(t *testing.T, n int) (all []*machine) {
	t.Helper()
	if os.Getenv(current) == "" {
		t.Skip("needs root and packages: make packages-test")
	}
	names := strings.Split("abcde"[:n], "")
	l, err := lab.Up("machines", names...)
	must(t, err)
	t.Cleanup(l.Down)
	for i, name := range names {
		m := &machine{T: t, lab: l, id: i + 1, name: name}
		m.run(`mkdir dist; echo 'APT::Get::Assume-Yes "true";' >/etc/apt/apt.conf.d/yes`)
		rpmArch := map[string]string{"amd64": "x86_64", "arm64": "aarch64"}[runtime.GOARCH]
		for _, pattern := range []string{"*_" + runtime.GOARCH + ".deb", "*." + rpmArch + ".rpm"} {
			file := findPackage(t, current, pattern)
			m.upload(file, "dist/"+filepath.Base(file))
			m.upload(findPackage(t, released, pattern), "OLDER"+filepath.Ext(pattern))
		}
		t.Cleanup(func() {
			if t.Failed() {
				out, _ := m.try("systemctl --failed; journalctl -n 40 -u 'gopherwood*' -u 'mnt-*' -u writer")
				t.Logf("machine %s:\n%s", name, out)
			}
		})
		all = append(all, m)
	}
	return all
}

func findPackage(t *testing.T, variable, pattern string) string {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(os.Getenv(variable), pattern))
	if err != nil || len(found) != 1 {
		t.Fatalf("%s has %q for %s, want one file: %v", variable, found, pattern, err)
	}
	return found[0]
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (m *machine) address(port int) string { return fmt.Sprintf("10.202.0.%d:%d", 10+m.id, port) }

func (m *machine) do(stdin io.Reader, script string) (string, error) {
	return m.lab.Do(stdin, "on", m.name, "env", "-C", "/root", "DEBIAN_FRONTEND=noninteractive",
		"timeout", fmt.Sprint(poll.Scale(maxWait).Seconds()), "bash", "-ec", script)
}

func (m *machine) try(script string) (string, error) { return m.do(nil, script) }

// run ends the test unless the script succeeds. Its output must match each pattern, in which ^ and $ refer to lines.
func (m *machine) run(script string, patterns ...string) string {
	m.Helper()
	out, err := m.try(script)
	must(m, err)
	for _, p := range patterns {
		if !regexp.MustCompile("(?m)" + p).MatchString(out) {
			m.Errorf("%s: no match of %q in:\n%s", script, p, out)
		}
	}
	return out
}

// until repeats a script until it succeeds.
func (m *machine) until(script string) {
	m.Helper()
	poll.Options{Timeout: maxWait, Interval: pollInterval}.NoError(m, script, func() error {
		_, err := m.try(script)
		return err
	})
}

// feed runs a script with an input.
func (m *machine) feed(input, script string) {
	m.Helper()
	_, err := m.do(strings.NewReader(input), script)
	must(m, err)
}

func (m *machine) upload(file, to string) {
	m.Helper()
	data, err := os.ReadFile(file)
	must(m, err)
	m.feed(string(data), "cat >"+to)
}

// reboot reboots the machines together, and returns when all have started again.
func reboot(machines ...*machine) {
	for _, m := range machines {
		m.run("touch /run/before-reboot; systemd-run --on-active=1 --timer-property=AccuracySec=1ms systemctl reboot")
	}
	for _, m := range machines {
		m.until("test ! -e /run/before-reboot; systemctl is-active multi-user.target")
	}
}
