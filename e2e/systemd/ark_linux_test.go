package systemd

import (
	"fmt"
	"testing"

	"gopherwood/e2e/internal/manual"
)

const (
	arkDefaults = "/etc/default/gopherwood-ark"
	arkServers  = "a:7400,b:7400,c:7400"
	// addDisks mounts /mnt/disk1 and /mnt/disk2 from fstab.
	addDisks = `for n in 1 2; do mkdir /srv/disk$n /mnt/disk$n; echo "/srv/disk$n /mnt/disk$n none bind,nofail 0 0" >>/etc/fstab; done
		systemctl daemon-reload; mount -a`
	ownDisks = "install -d -o gopherwood -g gopherwood -m 750 /mnt/disk{1,2}/ark"
)

// A standalone server stops after its machine's mount, and uses a disk that is mounted late.
func TestArkStandalone(t *testing.T) {
	m := boot(t, 1)[0]
	m.run(installCurrent + ";" + addDisks)
	follow(manual.Steps(t, "ark/deploy.md", "## systemd"), m)
	m.run("test -e /srv/disk1/ark/blocks; test -e /var/lib/gopherwood-ark/master; test ! -e /var/lib/gopherwood-ark/disk")
	w := m.startWriter("127.0.0.1:7400")
	m.survivesReload("gopherwood-ark")
	w.check("SIGHUP")

	reboot(m)
	w.check("reboot")
	m.run("cat /mnt/ark/last", "^goodbye$")

	m.run("systemctl stop gopherwood-ark; umount /mnt/disk1; systemctl start --no-block gopherwood-ark")
	m.until("journalctl -u gopherwood-ark | grep 'waiting for a disk to be mounted'")
	m.run("ls -A /mnt/disk1", `\A\z`)
	m.run("mount /mnt/disk1")
	w.check("late disk")
}

// Both services and an fstab mount come back after a reboot of all machines. Ark runs with the packaged examples; the
// fourth machine only stores data.
func TestRebootOfAll(t *testing.T) {
	machines := boot(t, 4)
	each(installCurrent+";"+addDisks+";"+ownDisks, machines...)
	r := startEnsemble(t, machines)
	for _, m := range machines[:3] {
		m.run(fmt.Sprintf(`sed -i 's/^#\(.*\)--id 1 /\1--id %d /' %s`, m.id, arkDefaults))
	}
	machines[3].run(`sed -i 's/^#\(.*--id 4 \)/\1/' ` + arkDefaults)
	each("systemctl enable --now gopherwood-ark", machines...)
	each("gopherwood ark status", machines...)
	w := machines[0].startWriter(arkServers)

	reboot(machines[0])
	r.Check("reboot of one")
	w.check("reboot of the writer's machine")

	reboot(machines...)
	r.Check("reboot of all")
	w.check("reboot of all")
	machines[3].until("gopherwood ark status --check")
	each("systemctl is-system-running --wait", machines...)
}

// Both services are upgraded from the latest release, beside a mount of the old version. A reboot replaces that too.
func TestUpgradeFromRelease(t *testing.T) {
	machines := boot(t, 3)
	each(installReleased+";"+addDisks+";"+ownDisks, machines...)
	r := startEnsemble(t, machines)
	for _, m := range machines {
		m.run(fmt.Sprintf(`echo 'GOPHERWOOD_ARK_ARGS="--id %d --masters 1=a:7400,2=b:7400,3=c:7400 --disk /mnt/disk1/ark"' >>%s`, m.id, arkDefaults))
	}
	each("systemctl enable --now gopherwood-ark", machines...)
	machines[0].until("gopherwood ark status --check --servers " + arkServers)
	w := machines[0].startWriter(arkServers)

	for _, m := range machines {
		m.replacePackage("## Rolling upgrade")
		m.until("curl -sf localhost:7402/readyz")
	}
	if r.Check("upgrade").ExpiredSessions > 0 {
		t.Error("the client's session expired")
	}
	w.check("upgrade")

	reboot(machines...)
	r.Check("reboot of all after the upgrade")
	w.check("reboot of all after the upgrade")
}
