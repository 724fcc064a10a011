package systemd

import "testing"

// A package starts nothing, restarts what runs when it is upgraded, and leaves the data when it is removed.
func TestLifeOfAPackage(t *testing.T) {
	const units = " gopherwood gopherwood-ark"
	for kind, c := range map[string]struct{ older, newer, remove, notice string }{
		"deb": {installReleased, installCurrent, "apt remove gopherwood", "Removing gopherwood"},
		"rpm": {"rpm -U --nodeps OLDER.rpm", "rpm -U --nodeps dist/*.rpm", "rpm -e gopherwood", "still in /var/lib/gopherwood.*\n.*Ark's data is kept"},
	} {
		t.Run(kind, func(t *testing.T) {
			m := boot(t, 1)[0]
			m.run(c.older)
			m.run("systemctl enable --now" + units)
			m.run("gopherwood create /old znode")
			m.until("echo file | gopherwood ark put - /old")
			m.run(`echo 'GOPHERWOOD_ARGS="--log-format json"' >/etc/default/gopherwood`)

			m.run(c.newer)
			m.run("for unit in" + units + "; do cmp /usr/bin/gopherwood /proc/$(" + mainPID + "$unit)/exe; done")
			m.until(`journalctl -o cat -u gopherwood | grep '^{'`)
			m.run("gopherwood get /old; gopherwood ark cat /old", "^znodefile$")

			m.run(c.remove, c.notice)
			m.run("test ! -e /usr/bin/gopherwood; ! pgrep -u gopherwood")

			m.run(c.newer + "; ! pgrep -u gopherwood")
			m.run("systemctl enable --now" + units)
			m.run("gopherwood get /old; gopherwood ark cat /old", "^znodefile$")
		})
	}
}

// Purging deletes the data only if debconf's question is confirmed, and never Ark's.
func TestPurge(t *testing.T) {
	m := boot(t, 1)[0]
	for _, answer := range []string{"", "false", "true"} {
		m.run(installCurrent)
		m.run("systemctl is-enabled gopherwood gopherwood-ark || true", `\Adisabled\ndisabled$`)
		m.run("systemctl enable --now gopherwood gopherwood-ark")
		if answer != "" {
			m.run("echo 'gopherwood gopherwood/remove-data boolean " + answer + "' | debconf-set-selections")
		}
		if answer == "true" {
			m.run("apt purge gopherwood; test ! -e /var/lib/gopherwood", "Ark's data is kept in /var/lib/gopherwood-ark")
		} else {
			m.run("apt purge gopherwood; test -e /var/lib/gopherwood/log", "the data are still in /var/lib/gopherwood")
		}
		m.run("test -e /var/lib/gopherwood-ark/master; find /etc -name 'gopherwood*'", `\A\z`)
	}
}

func TestDowngradeAndUpgrade(t *testing.T) {
	machines := boot(t, 3)
	each(installCurrent, machines...)
	r := startEnsemble(t, machines)
	for _, section := range []string{"## Downgrade", "## Rolling upgrade"} {
		for _, m := range machines {
			m.replacePackage(section)
		}
		if r.Check(section[3:]).ExpiredSessions > 0 {
			t.Error("the client's session expired")
		}
	}
}
