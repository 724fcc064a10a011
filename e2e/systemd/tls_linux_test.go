package systemd

import (
	"strings"
	"testing"

	"gopherwood/e2e/internal/manual"
)

// The installation with TLS, the hardening steps, a renewal, and the replacement of a dead server. The fourth machine
// is the replacement, and the fifth is the operator's workstation.
func TestThreeServersWithTLS(t *testing.T) {
	machines := boot(t, 5)
	install := blocks(t, page, "## Three servers with TLS", 5)
	create, deploy, config, start, verify := install[0], install[1], install[2], install[3], install[4]
	harden := blocks(t, "operations/security.md", "## Harden a new ensemble", 1)[0]
	replace := blocks(t, "operations/membership.md", "## Replace a dead server", 3)
	servers, workstation := machines[:4], machines[4]

	each(installCurrent, machines...)
	workstation.run(create + "issue d.example.org subjectAltName=DNS:d.example.org")
	for _, m := range servers {
		pem := m.name + ".example.org.pem"
		for _, file := range []string{"ca.crt", pem} {
			m.feed(workstation.run("cat "+file), "cat >"+file)
		}
		m.run(strings.Replace(deploy, "a.example.org.pem", pem, 1))
	}
	follow([]manual.Step{{Text: config}}, servers...)
	each(start, servers[:3]...)
	workstation.run(verify, `^3 of 3 `, `^healthy`)

	exports, _, _ := strings.Cut(verify, "\ngopherwood ")
	workstation.run(exports+"\n"+harden+"gopherwood acl get /app", `CN=app`)

	servers[0].run("echo damaged >/etc/gopherwood/server.pem")
	servers[0].survivesReload("gopherwood")
	servers[0].run("journalctl -u gopherwood", "SIGHUP: cannot reload")
	workstation.run(exports+"\ngopherwood get --server a.example.org:2281 /greeting", "hello")
	servers[0].run(deploy + "systemctl reload gopherwood")
	servers[0].until(`journalctl -u gopherwood | grep 'reload finished.*failed=""'`)

	servers[2].run("systemctl poweroff --no-block")
	each(replace[0], servers[0], servers[1], servers[3])
	servers[3].run(replace[1])
	exports = strings.ReplaceAll(exports, "c.example.org", "d.example.org") + "\n"
	workstation.run(exports+replace[2]+"gopherwood cluster members", `^healthy`, `^4 +voter`)
	workstation.until(exports + `gopherwood cluster doctor | grep " 0 findings"`)
	workstation.run(exports+"gopherwood get --sync --server d.example.org:2281 /greeting", `^hello`)
}
