package packages

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"gopherwood/e2e/internal/ensemble"
)

// codeBlocks returns the fenced blocks of a section, which must have exactly n.
func codeBlocks(t *testing.T, page, section string, n int) (blocks []string) {
	t.Helper()
	root, err := ensemble.Root()
	must(t, err)
	text, err := os.ReadFile(filepath.Join(root, "docs", page))
	must(t, err)
	_, rest, _ := strings.Cut(string(text), "\n"+section+"\n")
	rest, _, _ = strings.Cut(rest, "\n## ")
	for _, m := range regexp.MustCompile("(?s)```[a-z]*\n(.*?) *```").FindAllStringSubmatch(rest, -1) {
		blocks = append(blocks, m[1])
	}
	if len(blocks) != n {
		t.Fatalf("%s has %d code blocks under %q, want %d", page, len(blocks), section, n)
	}
	return blocks
}

// script runs a block as root in /root. It skips systemctl: the test starts the servers.
func (s *system) script(block string) string {
	s.t.Helper()
	return s.run("set -e; sudo() { \"$@\"; }; systemctl() { :; }; cd /root\n" + block)
}

// TestThreeServersWithTLS follows the installation with TLS, the hardening steps, and the replacement of a dead server.
// The fourth system is the replacement, and the fifth is the operator's workstation.
func TestThreeServersWithTLS(t *testing.T) {
	f := newFleet(t, 5)
	install := codeBlocks(t, "install/packages.md", "## Three servers with TLS", 5)
	create, deploy, settings, start, verify := install[0], install[1], install[2], install[3], install[4]
	harden := codeBlocks(t, "operations/security.md", "## Harden a new ensemble", 1)[0]
	replace := codeBlocks(t, "operations/membership.md", "## Replace a dead server", 3)
	servers, workstation := f.systems[:4], f.systems[4]
	f.do(steps(t, "install/packages.md", "## Debian and Ubuntu")[1])

	openssl := exec.Command("sh", "-ec", create+"issue d.example.org subjectAltName=DNS:d.example.org") // the systems have none
	openssl.Dir = workstation.path("/root")
	if out, err := openssl.CombinedOutput(); err != nil {
		t.Fatalf("create the certificates: %v\n%s", err, out)
	}
	for i, s := range servers {
		pem := fmt.Sprintf("%c.example.org.pem", 'a'+i)
		s.bring(filepath.Join(openssl.Dir, "ca.crt"))
		s.bring(filepath.Join(openssl.Dir, pem))
		s.script(strings.Replace(deploy, "a.example.org.pem", pem, 1))
		f.on(i, s, step{settings: settings})
	}
	for i, s := range servers[:3] {
		s.script(strings.Replace(start, "echo 1 ", fmt.Sprintf("echo %d ", i+1), 1))
		f.running[i] = s.start()
	}
	for _, v := range f.running[:3] {
		v.ready()
	}
	wantLines(t, workstation.script(verify), `^3 of 3 `, `^healthy`)
	exports, _, _ := strings.Cut(verify, "\ngopherwood ")
	wantLines(t, workstation.script(exports+"\n"+harden+"gopherwood acl get /app"), `CN=app`)

	must(t, f.running[2].cmd.Process.Kill())
	f.running[2].end()
	for _, s := range servers {
		s.script(replace[0])
	}
	servers[3].script(replace[1])
	servers[3].start().ready()
	exports = strings.ReplaceAll(exports, "c.example.org", "d.example.org") + "\n"
	wantLines(t, workstation.script(exports+replace[2]+"gopherwood cluster members"), `^healthy`, `^4 +voter`)
	workstation.script(exports + `timeout 30 sh -c 'until gopherwood cluster doctor | grep " 0 findings"; do sleep 0.1; done'`)
	wantLines(t, workstation.script(exports+"gopherwood get --sync --server d.example.org:2281 /greeting"), `^hello`)
}

// wantLines checks that each pattern matches a line of out.
func wantLines(t *testing.T, out string, patterns ...string) {
	t.Helper()
	t.Log(out)
	for _, p := range patterns {
		if !regexp.MustCompile("(?m)" + p).MatchString(out) {
			t.Errorf("no line matches %q", p)
		}
	}
}
