package main

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/match"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/validate"
)

// unpacked is an image as an engine lays it out.
type unpacked struct {
	root   string
	config v1.Config
}

// images are the layout that `make image` has built; the test is left out where there is none.
func images(t *testing.T) layout.Path {
	t.Helper()
	dir := os.Getenv("GOPHERWOOD_IMAGES")
	if dir == "" || os.Getuid() != 0 {
		t.Skip("needs root and the images: make image-test")
	}
	oci, err := layout.FromPath(filepath.Join(dir, "oci"))
	if err != nil {
		t.Fatal(err)
	}
	return oci
}

// unpack lays out the image of this machine's kind whose tag ends in suffix.
func unpack(t *testing.T, suffix string) *unpacked {
	t.Helper()
	index, err := images(t).ImageIndex()
	if err != nil {
		t.Fatal(err)
	}
	manifest, err := index.IndexManifest()
	if err != nil {
		t.Fatal(err)
	}
	for _, d := range manifest.Manifests {
		if d.Annotations[refName] != manifest.Manifests[0].Annotations[refName]+suffix { // the first has no suffix
			continue
		}
		one, err := index.ImageIndex(d.Digest)
		if err != nil {
			t.Fatal(err)
		}
		image, err := imageFor(one, runtime.GOARCH)
		if err != nil {
			t.Fatal(err)
		}
		config, err := image.ConfigFile()
		if err != nil {
			t.Fatal(err)
		}
		root := filepath.Join(scratch(t), "root")
		if err := extract(image, root); err != nil {
			t.Fatal(err)
		}
		return &unpacked{root, config.Config}
	}
	t.Fatal("there is no such image")
	return nil
}

func imageFor(index v1.ImageIndex, arch string) (v1.Image, error) {
	manifest, err := index.IndexManifest()
	if err != nil {
		return nil, err
	}
	fits := match.Platforms(v1.Platform{OS: "linux", Architecture: arch})
	for _, d := range manifest.Manifests {
		if fits(d) {
			return index.Image(d.Digest)
		}
	}
	return nil, fmt.Errorf("no image for %s", arch)
}

// scratch is a folder of the test's own that every user may enter.
func scratch(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "gopherwood-image-")
	if err == nil {
		err = os.Chmod(dir, 0o755)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

func extract(image v1.Image, root string) error {
	files := mutate.Extract(image)
	defer files.Close()
	for r := tar.NewReader(files); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		path := filepath.Join(root, h.Name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		mode := os.FileMode(h.Mode & 0o777)
		if h.Mode&0o1000 != 0 {
			mode |= os.ModeSticky
		}
		switch h.Typeflag {
		case tar.TypeDir:
			err = os.MkdirAll(path, 0o755)
		case tar.TypeSymlink:
			if err := os.Symlink(h.Linkname, path); err != nil {
				return err
			}
			continue
		default:
			var text []byte
			if text, err = io.ReadAll(r); err == nil {
				err = os.WriteFile(path, text, 0o644)
			}
		}
		if err == nil {
			err = os.Chown(path, h.Uid, h.Gid)
		}
		if err == nil {
			err = os.Chmod(path, mode)
		}
		if err != nil {
			return err
		}
	}
}

// TestLayout: every digest and size in the layout is right, for every architecture.
func TestLayout(t *testing.T) {
	index, err := images(t).ImageIndex()
	if err != nil {
		t.Fatal(err)
	}
	if err := validate.Index(index); err != nil {
		t.Error(err)
	}
}

// box is a container: what `docker run` or Kubernetes says beyond the image.
type box struct {
	host     string // its name, and that of its network namespace if it has one of its own
	network  string // path of a network namespace; "" is a new one, with loopback alone
	user     string // UID:GID; "" is the image's
	env      []string
	args     []string // in place of the image's Cmd
	command  []string // in place of its Entrypoint and Cmd
	volumes  map[string]string
	readOnly bool

	t    *testing.T
	id   string
	log  bytes.Buffer
	done chan struct{}
	err  error
}

// capabilities are what Docker leaves to root.
var capabilities = strings.Fields("CAP_CHOWN CAP_DAC_OVERRIDE CAP_FSETID CAP_FOWNER CAP_MKNOD CAP_NET_RAW CAP_SETGID CAP_SETUID CAP_SETFCAP CAP_SETPCAP CAP_NET_BIND_SERVICE CAP_SYS_CHROOT CAP_KILL CAP_AUDIT_WRITE")

type object map[string]any

// spec is the box as runc takes it.
func (b *box) spec(u *unpacked) object {
	args := append(append([]string{}, u.config.Entrypoint...), u.config.Cmd...)
	if b.args != nil {
		args = append(append([]string{}, u.config.Entrypoint...), b.args...)
	}
	if b.command != nil {
		args = b.command
	}
	user := b.user
	if user == "" {
		user = u.config.User
	}
	var uid, gid int
	_, _ = fmt.Sscanf(user, "%d:%d", &uid, &gid) // without a group it is 0, as in an engine for a user that is in no file
	granted := capabilities
	if uid != 0 {
		granted = nil
	}
	mounts := []object{
		{"destination": "/proc", "type": "proc", "source": "proc"},
		{"destination": "/dev", "type": "tmpfs", "source": "tmpfs", "options": []string{"nosuid", "mode=755", "size=64k"}},
		{"destination": "/dev/shm", "type": "tmpfs", "source": "shm", "options": []string{"nosuid", "noexec", "mode=1777", "size=64m"}},
	}
	for to, from := range b.volumes {
		mount := object{"destination": to, "type": "bind", "source": from, "options": []string{"rbind", "rw"}}
		if source, ok := strings.CutSuffix(from, ":ro"); ok {
			mount["source"], mount["options"] = source, []string{"rbind", "ro"}
		}
		mounts = append(mounts, mount)
	}
	network := object{"type": "network"}
	if b.network != "" {
		network["path"] = b.network
	}
	return object{
		"ociVersion": "1.0.2", "hostname": b.host, "mounts": mounts, "root": object{"path": "root", "readonly": b.readOnly},
		"process": object{
			"user": object{"uid": uid, "gid": gid}, "args": args, "env": append(append([]string{}, u.config.Env...), b.env...), "cwd": u.config.WorkingDir, "noNewPrivileges": uid != 0,
			"capabilities": object{"bounding": granted, "effective": granted, "permitted": granted},
		},
		"linux": object{"namespaces": []object{{"type": "pid"}, {"type": "mount"}, {"type": "uts"}, {"type": "ipc"}, network}},
	}
}

var boxes int

// start runs a container; it ends with the test.
func start(t *testing.T, u *unpacked, b *box) *box {
	t.Helper()
	boxes++
	b.t, b.id, b.done = t, fmt.Sprintf("gopherwood-test-%d-%d", os.Getpid(), boxes), make(chan struct{})
	if b.host == "" {
		b.host = "zoo1"
	}
	bundle := scratch(t)
	text, err := json.Marshal(b.spec(u))
	if err == nil { // each container has files of its own
		err = exec.Command("cp", "-a", "--reflink=auto", u.root, filepath.Join(bundle, "root")).Run()
	}
	if err == nil {
		err = os.WriteFile(filepath.Join(bundle, "config.json"), text, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("runc", "run", "--bundle", bundle, b.id)
	cmd.Stdout, cmd.Stderr = &b.log, &b.log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() { defer close(b.done); b.err = cmd.Wait() }()
	t.Cleanup(func() {
		select {
		case <-b.done:
		default:
			_ = exec.Command("runc", "kill", b.id, "KILL").Run()
			<-b.done
		}
		if t.Failed() {
			t.Logf("%s:\n%s", b.host, b.log.String())
		}
	})
	return b
}

// exec runs a command in the container, as `docker exec` does, and returns all that it prints.
func (b *box) exec(args ...string) (string, error) {
	out, err := exec.Command("runc", append([]string{"exec", b.id}, args...)...).CombinedOutput()
	return string(out), err
}

// until waits until a command succeeds in the container.
func (b *box) until(args ...string) {
	b.t.Helper()
	var out string
	var err error
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		if out, err = b.exec(args...); err == nil {
			return
		}
		select {
		case <-b.done:
			b.t.Fatalf("%s has ended", b.host)
		default:
		}
	}
	b.t.Fatalf("%s: %q: %v: %s", b.host, args, err, out)
}

// want runs a command whose output has to end in some text.
func (b *box) want(text string, args ...string) {
	b.t.Helper()
	if out, err := b.exec(args...); err != nil || !strings.HasSuffix(out, text) {
		b.t.Errorf("%s: %q: %v: %q, want %q", b.host, args, err, out, text)
	}
}

// stop ends the container as an engine does, and returns its log.
func (b *box) stop() string {
	b.t.Helper()
	if out, err := exec.Command("runc", "kill", b.id, "TERM").CombinedOutput(); err != nil {
		b.t.Errorf("%v: %s", err, out)
	}
	return b.wait(0)
}

// wait returns the log of a container that ends by itself, with an exit code.
func (b *box) wait(code int) string {
	b.t.Helper()
	select {
	case <-b.done:
	case <-time.After(30 * time.Second):
		b.t.Fatalf("%s does not end", b.host)
	}
	got := 0
	if e, ok := errors.AsType[*exec.ExitError](b.err); ok {
		got = e.ExitCode()
	}
	if got != code {
		b.t.Errorf("%s ended with %d, want %d", b.host, got, code)
	}
	return b.log.String()
}

// lan is a network of containers, in network namespaces of its own: nothing outside of them can be reached.
type lan struct{ names map[string]string } // addresses by host name

// newLAN makes a bridge in a namespace and joins each host to it.
func newLAN(t *testing.T, hosts ...string) *lan {
	t.Helper()
	prefix := fmt.Sprintf("gwi%d-", os.Getpid())
	ip := func(args ...string) {
		t.Helper()
		if out, err := exec.Command("ip", args...).CombinedOutput(); err != nil {
			t.Fatalf("ip %s: %v: %s", strings.Join(args, " "), err, out)
		}
	}
	space := func(name string) {
		ip("netns", "add", name)
		t.Cleanup(func() { _ = exec.Command("ip", "netns", "delete", name).Run() })
		ip("-n", name, "link", "set", "lo", "up")
	}
	bridge := prefix + "lan"
	space(bridge)
	ip("-n", bridge, "link", "add", "br0", "type", "bridge")
	ip("-n", bridge, "link", "set", "br0", "up")
	l := &lan{map[string]string{}}
	for i, host := range hosts {
		own, port := prefix+host, fmt.Sprintf("port%d", i)
		space(own)
		ip("-n", own, "link", "add", "eth0", "type", "veth", "peer", "name", port, "netns", bridge)
		ip("-n", bridge, "link", "set", port, "master", "br0")
		ip("-n", bridge, "link", "set", port, "up")
		l.names[host] = fmt.Sprintf("10.99.0.%d", i+1)
		ip("-n", own, "address", "add", l.names[host]+"/24", "dev", "eth0")
		ip("-n", own, "link", "set", "eth0", "up")
	}
	return l
}

// space is the path of a host's namespace.
func (l *lan) space(host string) string {
	return fmt.Sprintf("/run/netns/gwi%d-%s", os.Getpid(), host)
}

// hosts is a file for /etc/hosts, with a domain behind each name where there is one.
func (l *lan) hosts(t *testing.T, domain string) string {
	t.Helper()
	text := "127.0.0.1 localhost\n"
	for name, address := range l.names {
		text += fmt.Sprintf("%s %s%s %s\n", address, name, domain, name)
	}
	file := filepath.Join(scratch(t), "hosts")
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	return file
}

// volume is a folder that belongs to a user.
func volume(t *testing.T, uid, gid int) string {
	t.Helper()
	dir := scratch(t)
	if err := os.Chown(dir, uid, gid); err != nil {
		t.Fatal(err)
	}
	return dir
}
