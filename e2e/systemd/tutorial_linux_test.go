package systemd

import (
	"os/exec"
	"strings"
	"testing"

	"gopherwood/e2e/internal/ensemble"
	"gopherwood/e2e/internal/manual"
)

const tutorial = "ark/tutorial.md"

// Ark's tutorial works on three empty machines. The agent's unit then serves an ordinary user in place of the mount.
// The machines have neither ssh nor a package index, so the test copies the certificates and a Python itself.
func TestArkTutorial(t *testing.T) {
	machines := boot(t, 3)
	a := machines[0]
	a.feed(manual.Steps(t, tutorial, "## The program")[0].Text, "cat >train.py")
	for _, step := range manual.Steps(t, tutorial, "## Three hosts") {
		command, where, _ := strings.Cut(step.Command, "  # on ")
		var hosts []*machine
		for _, name := range strings.Fields(strings.NewReplacer(",", "", "and", "").Replace(where)) {
			hosts = append(hosts, machines[name[0]-'a'])
		}
		switch {
		case strings.Contains(command, "scp "):
			for _, m := range machines[1:] {
				m.feed(a.run("tar c certs/{ca,writer,server-"+m.name+"}.pem"), "tar x")
			}
		case strings.Contains(command, "pip install"):
			a.installPython()
		default:
			follow([]manual.Step{{Command: command, Output: step.Output}}, hosts...)
		}
	}

	a.run("umount /mnt/ark; useradd -m alice; cp train.py /home/alice; " +
		"sed -i 's/^#GOPHERWOOD_ARK_TLS/GOPHERWOOD_ARK_TLS/' /etc/default/gopherwood-ark-agent")
	a.run("systemctl enable --now gopherwood-ark-agent; venv/bin/python train.py", "^step 20,")
	a.run("! sudo -iu alice /opt/python/bin/python train.py", "PermissionError")
	machines[1].run("chown -R " + strings.TrimSpace(a.run("id -u alice")) + " /mnt/ark/work")
	reboot(a)
	a.until("systemctl is-active gopherwood-ark-agent; umount /mnt/ark")
	a.run("sudo -iu alice /opt/python/bin/python train.py", "^step 30,")
	a.run("systemctl stop gopherwood-ark-agent; systemctl show -p Result gopherwood-ark-agent", "success")
}

func (m *machine) installPython() {
	m.Helper()
	root, err := ensemble.Root()
	must(m, err)
	archive, err := exec.Command("tar", "c", "-C", root+"/.cache/lab", "python/bin", "python/lib").Output()
	must(m, err)
	m.feed(string(archive), "tar x -C /opt; ln -s /opt/python venv")
}
