package systemd

import (
	"fmt"
	"runtime"
	"strings"
	"sync"
	"testing"

	"gopherwood/e2e/internal/manual"
	"gopherwood/e2e/internal/recorder"
)

const (
	page     = "install/packages.md"
	settings = "/etc/gopherwood/gopherwood.cfg"

	installCurrent  = "apt install ./dist/*.deb"
	installReleased = "apt install ./OLDER.deb"
)

// follow does each step on all machines at once. A block without commands is appended to the configuration.
func follow(steps []manual.Step, machines ...*machine) {
	for _, step := range steps {
		machines[0].Helper()
		errs := make([]error, len(machines))
		var all sync.WaitGroup
		for i, m := range machines {
			all.Go(func() { errs[i] = m.step(step) })
		}
		all.Wait()
		for _, err := range errs {
			must(machines[0], err)
		}
	}
}

func (m *machine) step(s manual.Step) error {
	if s.Command == "" {
		_, err := m.do(strings.NewReader(s.Text), "cat >>"+settings)
		return err
	}
	if s.Command == "make packages" {
		return nil
	}
	own := strings.NewReplacer("echo 1 ", fmt.Sprintf("echo %d ", m.id), "_amd64.deb", "_"+runtime.GOARCH+".deb",
		`'GOPHERWOOD_ARK_ARGS="--id 1 `, fmt.Sprintf(`'GOPHERWOOD_ARK_ARGS="--id %d `, m.id))
	out, err := m.try(own.Replace(s.Command))
	if err == nil && s.Output != "" && out != s.Output {
		return fmt.Errorf("%s prints %q, the page says %q", s.Command, out, s.Output)
	}
	return err
}

// each runs a script on all machines at once.
func each(script string, machines ...*machine) {
	machines[0].Helper()
	follow([]manual.Step{{Command: script}}, machines...)
}

// startEnsemble sets up three servers from an installed package, and starts a client.
func startEnsemble(t *testing.T, machines []*machine) *recorder.Recorder {
	t.Helper()
	follow(manual.Steps(t, page, "## Three servers"), machines[:3]...)
	machines[0].until("gopherwood cluster doctor")
	return recorder.Start(t, machines[0].lab.Dial, machines[0].address(2181), machines[1].address(2181), machines[2].address(2181))
}

// replacePackage follows a section of the upgrade page on one server. It repeats doctor, as the page says.
func (m *machine) replacePackage(section string) {
	m.Helper()
	for _, s := range manual.Steps(m, "operations/upgrade.md", section) {
		if strings.Contains(s.Command, "cluster doctor") {
			m.until(s.Command)
		} else {
			must(m, m.step(s))
		}
	}
	m.until("gopherwood cluster doctor")
}

// blocks returns the texts of a section, which must have n of them.
func blocks(t *testing.T, page, section string, n int) (all []string) {
	t.Helper()
	for _, s := range manual.Steps(t, page, section) {
		all = append(all, s.Text)
	}
	if len(all) != n {
		t.Fatalf("%s has %d code blocks under %q, want %d", page, len(all), section, n)
	}
	return all
}
