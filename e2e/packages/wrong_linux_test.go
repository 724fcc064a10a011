package packages

import (
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// serves stands for the exit code of a server that takes what is wrong, and warns.
const serves = -1

// TestWrong: what is wrong around a server ends it with one sentence that says what to do, and with the exit code that
// tells systemd whether to try again.
func TestWrong(t *testing.T) {
	s := debian(t)
	families["deb"].install(s, deb(t, made))
	defaults := func(line string) func() {
		return func() { must(t, os.WriteFile(s.path("/etc/default/gopherwood"), []byte(line+"\n"), 0o644)) }
	}
	const data, settings = "/var/lib/gopherwood", "/etc/gopherwood/gopherwood.cfg"
	for _, c := range []struct {
		name  string
		wrong func()
		code  int
		says  []string
	}{
		{"a flag that there is not", defaults("GOPHERWOOD_ARGS='--clientport 2182'"), 2, []string{"--clientport", "--help"}},
		{"a variable that there is not", defaults("GOPHERWOOD_ARG='--client-port 2182'"), serves, []string{"GOPHERWOOD_ARG ", "GOPHERWOOD_ARGS"}},
		{"a value", defaults("GOPHERWOOD_ARGS='--client-port many'"), 2, []string{"--client-port", "many"}},
		{"a word that is no flag", defaults("GOPHERWOOD_ARGS=2182"), 2, []string{"2182"}},
		{"a system property", defaults("JVMFLAGS=-Dzookeeper.maxCnxns=many"), serves, []string{"maxCnxns", "many"}}, // as ZooKeeper does
		{"settings for root alone", func() { s.run("chmod 600 " + settings) }, 2, []string{settings, "make it readable for the server's user"}},
		{"another user's data", func() { s.run("chown -R root:root " + data + " && chmod 755 " + data) }, 1, []string{data, "owner"}},
		{"a read-only disk", func() { s.readOnly(data) }, 1, []string{data, "read-only"}},
		{"a ZooKeeper's data", func() { s.run("install -d -o gopherwood " + data + "/version-2") }, 2,
			[]string{"contains ZooKeeper data", "gopherwood migrate import"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := &system{t: t, dir: s.dir}
			s.run("rm -rf " + data + "/* && chown gopherwood:gopherwood " + data + " && chmod 644 " + settings)
			defaults("")()
			c.wrong()
			v := s.start()
			if c.code == serves {
				v.ready()
				v.stop()
			}
			code := v.end()
			said := v.log.String()
			t.Log(said)
			if code != max(c.code, 0) {
				t.Errorf("it ends with %d, not %d", code, c.code)
			}
			for _, word := range c.says {
				if !strings.Contains(said, word) {
					t.Errorf("it does not say %q", word)
				}
			}
			_ = unix.Unmount(s.path(data), unix.MNT_DETACH) // where the disk was read-only
		})
	}
}

// readOnly makes a folder a disk that can't be written to.
func (s *system) readOnly(folder string) {
	s.t.Helper()
	must(s.t, unix.Mount(s.path(folder), s.path(folder), "", unix.MS_BIND, ""))
	must(s.t, unix.Mount("", s.path(folder), "", unix.MS_BIND|unix.MS_REMOUNT|unix.MS_RDONLY, ""))
}
