package transfer

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func TestCopies(t *testing.T) {
	c := startServer(t)
	for name, test := range map[string]func(*fixture){
		"round trip": roundTrip, "arguments": arguments, "resume": resume, "failures": failuresAreNamed,
		"links at the destination": linksAtDestination, "pipes": pipes, "sparse": sparse,
		"interrupted put": interruptedPut,
	} {
		t.Run(name, func(t *testing.T) { test(newFixture(t, c)) })
	}
}

func roundTrip(f *fixture) {
	for _, name := range []string{"-rf", "new\nline", `back\slash`, strings.Repeat("n", 255), "ro/file", "sticky/file", "suid", "none"} {
		f.write("in/"+name, name)
	}
	f.write("in/empty", "")
	for name, target := range map[string]string{"dangling": "no/where", "absolute": "/t", "loop": "loop", "latest": "ro"} {
		f.must(os.Symlink(target, "in/"+name))
	}
	f.must(os.Link("in/ro/file", "in/sticky/hard"), unix.Mkfifo("in/fifo", 0o640), os.Link("in/fifo", "in/fifo2"))
	// These are part of the tree where the system permits them.
	_ = os.MkdirAll("in/\xff/\xfe", 0o750)
	_ = unix.Mknod("in/socket", unix.S_IFSOCK|0o755, 0)
	_ = unix.Mknod("in/device", unix.S_IFCHR|0o640, 1<<8|3)
	if os.Chown("in/suid", 12, 34) == nil {
		f.must(os.Lchown("in/loop", 56, 78), os.Chmod("in/none", 0))
	}
	f.must(os.Chmod("in/suid", fs.ModeSetuid|fs.ModeSetgid|0o755), os.Chmod("in/sticky", fs.ModeSticky|0o777), os.Chmod("in/ro", 0o555),
		os.Chtimes("in/-rf", time.Time{}, time.Unix(0, 0)), os.Chtimes("in/ro", time.Time{}, time.Unix(-86400, 123456789)))
	for _, o := range []Options{{}, {Exact: true}, {Exact: true, Resume: true, Progress: &Progress{}}} {
		f.must(f.put("in", "/t", o))
		o.Privileged = true
		f.must(f.get("/t", "out", o))
		f.wantSameTrees("in", "out")
	}
	_, noDevice := os.Lstat("in/device")
	if err := f.get("/t", "plain", Options{}); (err == nil) == (noDevice == nil) {
		f.Errorf("a download without privileges: %v", err)
	}
	if _, err := os.Lstat("plain/device"); err == nil {
		f.Error("a device was created")
	}
	if i, err := os.Stat("plain/suid"); err != nil || i.Mode() != 0o755 {
		f.Errorf("the setuid file: %v, %v", i, err)
	}
	f.must(os.Chmod("plain/ro", 0o755))
	f.wantData("/t/latest/file", "ro/file")
}

func arguments(f *fixture) {
	f.write("in/a", "a")
	f.must(os.Symlink("in", "link"))
	for _, c := range [][3]string{
		{"in/", "/t/x/new", "/t/x/new/a"}, {"in", "/t", "/t/in/a"}, {"in/.", "/t/x", "/t/x/a"}, {"in/a", "/t/slash/", "/t/slash/a"},
		{"link", "/t/followed", "/t/followed/a"}, {"in in/a", "/t/both", "/t/both/a"},
	} {
		f.must(f.put(c[0], c[1], Options{}))
		f.wantData(c[2], "a")
	}
	f.must(f.put("link", "/t", Options{Follow: FollowNone}), f.get("/t/link", "x/y/", Options{}), f.get("/t/link", "x", Options{Follow: FollowNone}))
	f.wantSameTrees("in", "x/y")
	f.wantSameTrees("link", "x/link")
}

func resume(f *fixture) {
	version := func(name, data string, ns int64) {
		f.write(name, data)
		f.must(os.Chtimes(name, time.Time{}, time.Unix(1000, ns)))
	}
	for _, name := range []string{"in/same", "in/size", "in/time"} {
		version(name, "old", 0)
	}
	f.must(f.put("in", "/t", Options{Resume: true}), f.get("/t", "out", Options{Resume: true}))
	version("in/same", "new", 0)
	version("in/size", "longer", 0)
	version("in/time", "new", 1)
	version("out/same", "new", 0)
	f.must(os.Chmod("in/same", 0o600))
	f.wantFailures(f.put("in", "/t", Options{Resume: true}), "add -T")
	f.must(f.put("in", "/t", Options{Resume: true, Exact: true}), f.get("/t", "out", Options{Resume: true, Exact: true}))
	f.wantData("/t/same", "old")
	f.wantSameTrees("in", "out")
}

func failuresAreNamed(f *fixture) {
	for _, name := range []string{"in/blocked", "in/z", "other/z"} {
		f.write(name, name)
	}
	f.must(os.Symlink(".", "in/cycle"), os.Symlink("none", "in/dangling"), os.Link("in/blocked", "in/hard"),
		f.client.MkdirAll(f.Context(), "/t/in/blocked", 0o755))
	f.wantFailures(f.put("missing in in/z other/z", "/t", Options{Follow: FollowAll}), "missing", "in/blocked", "in/cycle", "in/dangling", "other/z")
	f.wantData("/t/in/hard", "in/blocked")
	f.wantData("/t/z", "in/z")
}

func linksAtDestination(f *fixture) {
	f.write("in/dir/file", "new")
	f.write("in/file", "new")
	f.write("outside/file", "old")
	before := f.describe("outside")
	f.must(os.Mkdir("out", 0o755), os.Symlink("../outside", "out/dir"), os.Symlink("../outside/file", "out/file"), f.put("in", "/t", Options{}))
	f.wantFailures(f.get("/t", "out", Options{Exact: true}), "out/dir")
	f.wantData("out/file", "new")
	f.wantFailures(f.get("/t/dir", "out", Options{}), "out/dir")

	// As if the directory had been replaced after it was created.
	d := &localDestination{client: f.client, report: &report{progress: &Progress{}}}
	if d.create(f.Context(), &entry{from: "/t/file", to: location{"out", "dir/file"}}) == nil {
		f.Error("a file was created through a link")
	}
	for name, got := range f.describe("outside") {
		if got != before[name] {
			f.Errorf("outside%s has changed", name)
		}
	}
}

func pipes(f *fixture) {
	f.must(unix.Mkfifo("pipe", 0o600), f.client.Mkdir(f.Context(), "/t", 0o755), f.client.WriteFile(f.Context(), "/t/a", []byte("data")))
	done := make(chan error)
	go func() { done <- Get(f.Context(), f.client, "/t/a", "pipe", nil, Options{}) }()
	f.must(f.put("pipe", "/t/b", Options{}), <-done)
	f.wantData("/t/b", "data")
	if i, err := os.Lstat("pipe"); err != nil || i.Mode().Type() != fs.ModeNamedPipe {
		f.Errorf("the pipe was replaced: %v", err)
	}
}

func sparse(f *fixture) {
	file, err := os.Create("in")
	f.must(err)
	_, err = file.WriteAt([]byte("across blocks"), 1<<20-5)
	var in, out unix.Stat_t
	f.must(err, file.Truncate(3<<19+1), file.Close(), f.put("in", "/t", Options{}), f.get("/t", "out", Options{}), unix.Stat("in", &in), unix.Stat("out", &out))
	f.wantSameTrees("in", "out")
	if runtime.GOOS == "linux" && out.Blocks > in.Blocks+128 { // APFS may fill small holes
		f.Errorf("%d blocks became %d", in.Blocks, out.Blocks)
	}
}

func interruptedPut(f *fixture) {
	ctx, cancel := context.WithCancel(f.Context())
	r, w := io.Pipe()
	defer w.Close()
	go func() {
		_, _ = io.WriteString(w, "partial")
		cancel()
	}()
	if err := Put(ctx, f.client, []string{Stdio}, "/t", r, Options{}); !errors.Is(err, context.Canceled) {
		f.Errorf("got %v", err)
	}
	if _, err := f.client.Stat(f.Context(), "/t"); !errors.Is(err, fs.ErrNotExist) {
		f.Errorf("the file was published: %v", err)
	}
}
