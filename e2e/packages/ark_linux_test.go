package packages

import (
	"strings"
	"testing"
)

// TestArkUnit follows the page's section on Ark. The file, the flags and the disk outlive an upgrade, and the data
// outlives the package.
func TestArkUnit(t *testing.T) {
	const enabled = "/etc/systemd/system/multi-user.target.wants/gopherwood-ark.service"
	for kind, f := range families {
		t.Run(kind, func(t *testing.T) {
			s := debian(t)
			s.mount("tmpfs", "/mnt/disk1")
			f.install(s, f.file(t, before))
			if s.has(enabled) {
				t.Error("installing the package has enabled Ark")
			}
			f.install(s, f.file(t, made))
			var v *service
			for _, p := range steps(t, "install/packages.md", "## Ark") {
				if p.command == "sudo systemctl enable --now gopherwood-ark" {
					s.run("mkdir -p $(dirname " + enabled + ") && ln -s /usr/lib/systemd/system/gopherwood-ark.service " + enabled)
					v = s.startUnit("gopherwood-ark.service")
				} else {
					s.run(`sudo() { "$@"; }; ` + p.command)
				}
			}
			s.run("echo hello | gopherwood ark put - /greeting")
			v.stop()
			if !s.has("/mnt/disk1/ark/blocks") || !s.has("/var/lib/gopherwood-ark/master") || s.has("/var/lib/gopherwood-ark/disk") {
				t.Error("the data is misplaced:\n" + s.run("ls -R /mnt/disk1 /var/lib/gopherwood-ark"))
			}

			s.downgrade(kind, f.file(t, before))
			f.install(s, f.file(t, made))
			v = s.startUnit("gopherwood-ark.service")
			if got := s.run("gopherwood ark cat /greeting"); got != "hello\n" {
				t.Errorf("after the upgrade the file has %q", got)
			}
			v.stop()

			said := f.remove(s)
			if kind == "deb" {
				said = s.run("echo 'gopherwood gopherwood/remove-data boolean true' | debconf-set-selections && apt-get purge -q -y gopherwood")
				if s.has(enabled) {
					t.Error("Ark is still enabled after a purge")
				}
			}
			if !strings.Contains(said, "Ark's data is kept in /var/lib/gopherwood-ark") || !s.has("/var/lib/gopherwood-ark/master") || !s.has("/mnt/disk1/ark/blocks") {
				t.Errorf("the data must stay, with a notice:\n%s", said)
			}
			if s.has("/etc/default/gopherwood-ark") || s.has("/usr/lib/systemd/system/gopherwood-ark.service") {
				t.Error("the unit or its configuration is still there")
			}
		})
	}
}

// downgrade installs an older package.
func (s *system) downgrade(kind, file string) {
	s.t.Helper()
	if kind == "rpm" {
		s.rpm("-U", "--nodeps", "--oldpackage", file)
		return
	}
	s.run("apt-get install -q -y --allow-downgrades " + s.bring(file))
}
