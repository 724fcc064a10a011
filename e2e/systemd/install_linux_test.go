package systemd

import (
	"archive/zip"
	"context"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gopherwood/e2e/internal/ensemble"
	"gopherwood/e2e/internal/manual"
	"gopherwood/e2e/internal/recorder"
)

const mainPID = "systemctl show --value -p MainPID "

// A standalone server survives SIGHUP, a crash and a reboot, and the unit's hardening changes none of its answers.
func TestStandalone(t *testing.T) {
	m := boot(t, 1)[0]
	began := time.Now()
	follow(manual.Steps(t, page, "## Debian and Ubuntu"), m)
	t.Logf("from apt install to the first write: %.1f s", time.Since(began).Seconds())
	r := recorder.Start(t, m.lab.Dial, m.address(2181))

	m.survivesReload("gopherwood")
	r.Check("SIGHUP")
	m.run("systemctl kill -s KILL gopherwood")
	r.Check("SIGKILL")
	reboot(m)
	r.Check("reboot")

	m.run("sed -i 's/^#GOPHERWOOD_ARGS/GOPHERWOOD_ARGS/' /etc/default/gopherwood; systemctl restart gopherwood")
	m.until(`journalctl -o cat -u gopherwood | grep '^{.*"serving"'`)

	m.run(`echo 'GOPHERWOOD_ARGS="--dns-port 53 --data-dir /tmp/zookeeper"' >/etc/default/gopherwood; systemctl restart gopherwood`)
	m.run("gopherwood create /kept; systemctl restart gopherwood; gopherwood stat /kept")
	dns := net.Resolver{PreferGo: true, Dial: func(_ context.Context, network, _ string) (net.Conn, error) {
		return m.lab.Dial(network, m.address(53), time.Second)
	}}
	servers, err := dns.LookupNS(t.Context(), "gopherwood.")
	must(t, err)
	ips, err := dns.LookupIP(t.Context(), "ip4", servers[0].Host)
	if err != nil || ips[0].String()+":53" != m.address(53) {
		t.Errorf("the name server's address is %v, want that of %s: %v", ips, m.address(53), err)
	}
}

// survivesReload checks that a unit's process handles a reload and a SIGHUP, and stays.
func (m *machine) survivesReload(unit string) {
	m.Helper()
	before := m.run(mainPID + unit)
	count := "$(journalctl -u " + unit + " | grep -c 'reload finished')"
	for _, command := range []string{"systemctl reload ", "systemctl kill -s HUP "} {
		seen := strings.TrimSpace(m.run("echo " + count))
		m.run(command + unit)
		m.until("test " + count + " -gt " + seen)
	}
	if after := m.run(mainPID + unit); after != before {
		m.Errorf("%s had the process %s, and has %s after SIGHUP", unit, before, after)
	}
}

func TestFromSource(t *testing.T) {
	m := boot(t, 1)[0]
	for _, s := range manual.Steps(t, page, "## From source") {
		switch s.Command {
		case "make build": // make install builds too
		case "sudo make install": // the machine has no make
			dir := t.TempDir()
			onHost(t, "make install DESTDIR="+dir+" >&2")
			m.feed(onHost(t, "tar -c -C "+dir+" ."), "tar -x --no-overwrite-dir -C /")
		default:
			must(t, m.step(s))
		}
	}
	m.run("gopherwood create /greeting hello")
}

// onHost returns the output of a script in the project's root.
func onHost(t *testing.T, script string) string {
	t.Helper()
	root, err := ensemble.Root()
	must(t, err)
	cmd := exec.Command("sh", "-ec", script)
	cmd.Dir, cmd.Stderr = root, t.Output()
	out, err := cmd.Output()
	must(t, err)
	return string(out)
}

func TestImport(t *testing.T) {
	m := boot(t, 1)[0]
	root, err := ensemble.Root()
	must(t, err)
	data, err := zip.OpenReader(filepath.Join(root, "e2e/migrate/testdata/3.9.5.zip"))
	must(t, err)
	defer data.Close()
	dir := t.TempDir()
	must(t, os.CopyFS(dir, data))
	m.feed(onHost(t, "tar -c -C "+dir+"/server.1 ."), "mkdir /var/lib/zookeeper; tar -x -C /var/lib/zookeeper")
	m.feed("[Service]\nExecStart=sleep infinity\n", "cat >/etc/systemd/system/zookeeper.service") // for the page to stop
	m.run(installCurrent)
	follow(manual.Steps(t, page, "## Import ZooKeeper's data"), m)
	m.run("gopherwood stat /deep/down/down")
}

// A mistake around the server ends it with a message that says what to do, and with the right exit code.
func TestMistakes(t *testing.T) {
	const (
		data   = "/var/lib/gopherwood"
		serves = "0" // the server only warns
	)
	m := boot(t, 1)[0]
	m.run(installCurrent + "; mkdir /etc/systemd/system/gopherwood.service.d")
	m.feed("[Service]\nRestart=no\nStandardOutput=truncate:/root/log\n", "cat >/etc/systemd/system/gopherwood.service.d/test.conf; systemctl daemon-reload")
	defaults := func(line string) string { return `echo "` + line + `" >/etc/default/gopherwood` }
	for _, c := range []struct {
		mistake, code string
		says          []string
	}{
		{defaults("GOPHERWOOD_ARGS='--clientport 2182'"), "2", []string{"--clientport", "--help"}},
		{defaults("GOPHERWOOD_ARG='--client-port 2182'"), serves, []string{"GOPHERWOOD_ARG ", "GOPHERWOOD_ARGS"}},
		{defaults("GOPHERWOOD_ARGS='--client-port many'"), "2", []string{"--client-port", "many"}},
		{defaults("GOPHERWOOD_ARGS=2182"), "2", []string{"2182"}},
		{defaults("JVMFLAGS=-Dzookeeper.maxCnxns=many"), "2", []string{"maxCnxns", "many"}},
		{"chmod 600 " + settings, "2", []string{settings, "make it readable for the server's user"}},
		{"mkdir /srv/data; " + defaults("GOPHERWOOD_ARGS='--data-dir /srv/data'"), "1", []string{"/srv/data", "owner"}},
		{"install -d -o gopherwood /usr/data; " + defaults("GOPHERWOOD_ARGS='--data-dir /usr/data'"), "1", []string{"/usr/data", "read-only"}},
		{"install -d -o gopherwood /srv/disk; echo 'none /srv/disk tmpfs nofail' >/etc/fstab; " + defaults("GOPHERWOOD_ARGS='--data-dir /srv/disk'"),
			"1", []string{"/srv/disk is listed in /etc/fstab, but is not mounted"}},
		{"install -d -o gopherwood " + data + "/version-2", "2", []string{"contains ZooKeeper data", "gopherwood migrate import"}},
	} {
		m.run("rm -rf " + data + "/*; chmod 644 " + settings + "; " + defaults("") + "; " + c.mistake)
		if _, err := m.try("systemctl start gopherwood"); (err == nil) != (c.code == serves) {
			t.Errorf("after %s, systemctl start: %v", c.mistake, err)
		}
		m.run("systemctl stop gopherwood; systemctl show -p ExecMainStatus gopherwood; cat log", append(c.says, "^ExecMainStatus="+c.code+"$")...)
	}
}
