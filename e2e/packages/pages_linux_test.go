package packages

import (
	"archive/zip"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gopherwood/e2e/internal/ensemble"
	"gopherwood/e2e/internal/lan"
)

// step is a command of a page with what it prints, or text for the settings.
type step struct{ command, prints, settings string }

// steps reads the blocks of a section: "$ " begins a command, other lines are what it prints. A block without commands
// is text for the settings.
func steps(t *testing.T, page, section string) (all []step) {
	t.Helper()
	root, err := ensemble.Root()
	must(t, err)
	text, err := os.ReadFile(filepath.Join(root, "docs", page))
	must(t, err)
	_, rest, _ := strings.Cut("\n"+string(text), "\n"+section+"\n")
	rest, _, _ = strings.Cut(rest, "\n## ")
	for i, block := range strings.Split(rest, "```\n") {
		if i%2 == 0 { // prose
			continue
		}
		if !strings.HasPrefix(block, "$ ") {
			all = append(all, step{settings: block})
			continue
		}
		for line := range strings.Lines(block) {
			if command, ok := strings.CutPrefix(line, "$ "); ok {
				all = append(all, step{command: strings.TrimSpace(command)})
			} else {
				all[len(all)-1].prints += line
			}
		}
	}
	if len(all) == 0 {
		t.Fatalf("%s has nothing to do under %q", page, section)
	}
	return all
}

// fleet is the systems that somebody installs side by side, with the server that runs on each.
type fleet struct {
	t       *testing.T
	systems []*system
	running []*service
}

// newFleet lays out systems with today's packages in the folder in which a reader has them.
func newFleet(t *testing.T, n int) *fleet {
	t.Helper()
	need(t)
	f := &fleet{t: t, running: make([]*service, n)}
	net, err := lan.New(1, netip.MustParseAddr("10.73.0.254"))
	must(t, err)
	t.Cleanup(func() { must(t, net.Close()) })
	var hosts strings.Builder
	for i := range n {
		fmt.Fprintf(&hosts, "10.73.0.%d %c.example.org %c\n", i+1, 'a'+i, 'a'+i)
	}
	for i := range n {
		s := debian(t)
		s.host, err = net.Host(netip.AddrFrom4([4]byte{10, 73, 0, byte(i + 1)}))
		must(t, err)
		must(t, os.WriteFile(s.path("/etc/hosts"), []byte("127.0.0.1 localhost\n"+hosts.String()), 0o644))
		must(t, os.WriteFile(s.path("/etc/apt/apt.conf.d/yes"), []byte("APT::Get::Assume-Yes \"true\";\n"), 0o644))
		must(t, os.Mkdir(s.path("/dist"), 0o755))
		s.run("mv " + s.bring(deb(t, made)) + " /dist && mv " + s.bring(deb(t, before)) + " /OLDER.deb")
		f.systems = append(f.systems, s)
	}
	return f
}

// do does a step on all systems, as a reader would who has systemd, and a user who may use sudo.
func (f *fleet) do(p step) {
	f.t.Helper()
	switch command, _, _ := strings.Cut(p.command, " #"); strings.TrimSpace(command) {
	case "make packages", "sudo systemctl disable --now zookeeper", "sudo systemctl daemon-reload":
	case "sudo systemctl enable --now gopherwood":
		for i, s := range f.systems {
			f.running[i] = s.start()
		}
		for _, v := range f.running {
			v.ready()
		}
	default:
		for i, s := range f.systems {
			f.on(i, s, p)
		}
	}
}

// on does a step on one system. The package starts a server again that runs, which is systemd's part here.
func (f *fleet) on(i int, s *system, p step) {
	f.t.Helper()
	if p.settings != "" {
		file, err := os.OpenFile(s.path("/etc/gopherwood/gopherwood.cfg"), os.O_APPEND|os.O_WRONLY, 0)
		must(f.t, err)
		_, err = file.WriteString(p.settings)
		must(f.t, err)
		must(f.t, file.Close())
		return
	}
	restarts := f.running[i] != nil && strings.Contains(p.command, "apt install")
	if restarts {
		f.running[i].stop()
	}
	command := strings.Replace(p.command, "echo 1 ", fmt.Sprintf("echo %d ", i+1), 1)
	out := s.run("sudo() { \"$@\"; }; cd /; " + command)
	if p.prints != "" && out != p.prints {
		f.t.Errorf("%s prints %q, the page says %q", command, out, p.prints)
	}
	if restarts {
		f.running[i] = s.start()
		f.running[i].serves(s)
	}
}

// makeInstall lays this clone's program into the first system.
func (f *fleet) makeInstall(arguments string) error {
	root, err := ensemble.Root()
	if err != nil {
		return err
	}
	cmd := exec.Command("sh", "-c", "make install DESTDIR="+f.systems[0].dir+arguments)
	cmd.Dir = root
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%w\n%s", err, out)
	}
	return nil
}

// TestInstallPage does what docs/install/packages.md says for Debian.
func TestInstallPage(t *testing.T) {
	install := steps(t, "install/packages.md", "## Debian and Ubuntu")
	t.Run("alone", func(t *testing.T) {
		f := newFleet(t, 1)
		for _, p := range install {
			f.do(p)
		}
	})
	t.Run("from source", func(t *testing.T) {
		f := newFleet(t, 1)
		for _, p := range steps(t, "install/packages.md", "## From source") {
			if command, ok := strings.CutPrefix(p.command, "sudo make install"); ok { // from outside: there is no make
				must(t, f.makeInstall(command))
			} else if p.command != "make build" { // which make install does, too
				f.do(p)
			}
		}
		f.systems[0].run("gopherwood create /greeting hello")
	})
	t.Run("with a ZooKeeper's data", func(t *testing.T) {
		f := newFleet(t, 1)
		root, err := ensemble.Root()
		must(t, err)
		data, err := zip.OpenReader(filepath.Join(root, "e2e", "migrate", "testdata", "3.9.5.zip"))
		must(t, err)
		defer data.Close()
		folder := t.TempDir()
		must(t, os.CopyFS(folder, data))
		must(t, os.CopyFS(f.systems[0].path("/var/lib/zookeeper"), os.DirFS(filepath.Join(folder, "server.1"))))
		f.do(install[1])
		for _, p := range steps(t, "install/packages.md", "## Import ZooKeeper's data") {
			f.do(p)
		}
		f.systems[0].run("gopherwood stat /deep/down/down") // which that ZooKeeper had
	})
}

// TestThreeServers sets three servers up as docs/install/packages.md says, upgrades them one by one as docs/operations/upgrade.md says,
// and goes back.
func TestThreeServers(t *testing.T) {
	f := newFleet(t, 3)
	f.do(steps(t, "install/packages.md", "## Debian and Ubuntu")[1])
	for _, p := range steps(t, "install/packages.md", "## Three servers") {
		f.do(p)
	}
	a := f.systems[0]
	if got := a.run("gopherwood status"); !strings.Contains(got, "3 of 3 serve") {
		t.Fatalf("there are no three servers:\n%s", got)
	}
	a.run("gopherwood create /greeting hello")
	for _, section := range []string{"## Downgrade", "## Rolling upgrade"} {
		for i, s := range f.systems {
			for _, p := range steps(t, "operations/upgrade.md", section) {
				began := time.Now()
				f.on(i, s, p)
				t.Logf("server %d, %s: %.1f s", i+1, p.command, time.Since(began).Seconds())
			}
			if got := a.run("gopherwood get --sync /greeting"); got != "hello" {
				t.Errorf("after %s on server %d there is %q", section, i+1, got)
			}
		}
	}
}
