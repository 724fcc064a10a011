package ark

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"gopherwood/ark"
	"gopherwood/e2e/internal/ensemble"
	"gopherwood/internal/ark/metadata/namespace"
)

// TestMountSmallFiles checks inline data, and the creation and removal of small files.
func TestMountSmallFiles(t *testing.T) {
	needFUSE(t)
	f, a, b := startMounted(t)
	for _, part := range []struct {
		name string
		run  func(f *fleet, a, b *mount)
	}{
		{"Inline", inlineFiles}, {"Attributes", attributesOfNewFiles}, {"Released", releasedClients},
		{"Removals", removalsSeeChanges}, {"Races", exclusiveRaces},
	} {
		t.Run(part.name, func(t *testing.T) { part.run(f.in(t), a, b) })
	}
}

// busyDir makes a directory with the files 0 to 2.
func (f *fleet) busyDir(m *mount, dir string) {
	f.must(os.Mkdir(m.path(dir), 0o755))
	for i := range 3 {
		f.must(os.WriteFile(m.path(dir, fmt.Sprint(i)), pattern(1, 100), 0o644))
	}
}

func inlineFiles(f *fleet, a, b *mount) {
	chunks := func() int64 {
		report, err := f.dial().Check(f.Context(), ark.CheckOptions{})
		if f.must(err); report.AffectedFiles > 0 {
			f.Errorf("fsck: %+v", report)
		}
		return report.CheckedChunks
	}
	want := pattern(1, namespace.MaxInline+1)
	f.must(os.WriteFile(a.path("grows"), want[:namespace.MaxInline], 0o644))
	if f.expect(b.path("grows"), want[:namespace.MaxInline]); chunks() > 0 {
		f.Error("a small file has a chunk")
	}
	file := f.open(b.path("grows"), os.O_WRONLY|os.O_APPEND)
	_, err := file.Write(want[namespace.MaxInline:])
	f.must(err, file.Close())
	if f.expect(a.path("grows"), want); chunks() == 0 {
		f.Error("a file that has grown has no chunk")
	}
}

// attributesOfNewFiles does what tar does.
func attributesOfNewFiles(f *fleet, a, b *mount) {
	f.busyDir(a, "attributes")
	f.must(os.Chown(a.path("attributes"), 0, 77), os.Chmod(a.path("attributes"), fs.ModeSetgid|0o755))
	unlinked, st := f.open(a.path("attributes/unlinked"), os.O_WRONLY|os.O_CREATE), unix.Stat_t{}
	if f.must(syscall.Unlink(unlinked.Name()), unlinked.Chmod(0o600), unix.Fstat(int(unlinked.Fd()), &st), unlinked.Close()); st.Nlink != 0 {
		f.Errorf("an unlinked file has %d links", st.Nlink)
	}
	modified := time.Unix(1_000_000_000, 123)
	for i, flag := range []int{0, os.O_EXCL, 0, os.O_EXCL} {
		name, want := fmt.Sprint("attributes/new", i), pattern(1, 100+i/2*chunkBytes)
		file := f.open(a.path(name), os.O_WRONLY|os.O_CREATE|flag)
		_, err := file.Write(want)
		f.must(err, os.Chtimes(a.path(name), modified, modified), file.Chown(55, -1), file.Chmod(0o640), file.Close())
		defer func() {
			for _, m := range []*mount{a, b} {
				var st unix.Stat_t
				if f.must(unix.Stat(m.path(name), &st)); st.Mode&0o777 != 0o640 || st.Uid != 55 || st.Gid != 77 || st.Nlink != 1 || st.Mtim.Nano() != modified.UnixNano() {
					f.Errorf("%s: %+v", name, st)
				}
				f.expect(m.path(name), want)
			}
		}()
	}
}

func releasedClients(f *fleet, a, _ *mount) {
	releases := []ensemble.Target{ensemble.Released}
	if os.Getenv("GOPHERWOOD_MOUNT") != "" {
		releases = append(releases, ensemble.FourthRelease, ensemble.ThirdRelease, ensemble.SecondRelease)
	}
	for i, release := range releases {
		program, err := ensemble.Binary(release)
		f.must(err)
		dir := fmt.Sprint("released", i)
		f.busyDir(a, dir)
		f.must(os.WriteFile(a.path(dir, "text"), []byte("inline"), 0o644))
		got, err := runTool(f.Context(), program, "ark", "cat", "--servers", f.Connect(), "/"+dir+"/text")
		if release == ensemble.SecondRelease {
			if err == nil || !strings.Contains(err.Error(), "this client is too old") {
				f.Errorf("%s is not told to upgrade, but reads %q: %v", program, got, err)
			}
		} else if err != nil || got != "inline" {
			f.Errorf("%s reads %q: %v", program, got, err)
		}
		f.expect(a.path(dir, "text"), []byte("inline"))
	}
}

// removalsSeeChanges changes a directory from one mount while the other is removing its files.
func removalsSeeChanges(f *fleet, a, b *mount) {
	name := func(m *mount, i int) string { return m.path("removals", fmt.Sprint("file", i)) }
	f.must(os.Mkdir(b.path("removals"), 0o755))
	for i := range 9 {
		f.must(os.WriteFile(name(b, i), pattern(1, 100), 0o644))
	}
	held := f.open(name(b, 6), os.O_WRONLY)
	for i := range 5 {
		f.must(syscall.Unlink(name(a, i)))
	}
	_, err := held.Write(pattern(2, 200))
	f.must(err, held.Close())
	f.expect(name(a, 6), pattern(2, 200))
	f.must(os.Remove(name(b, 7)), os.Mkdir(name(a, 7), 0o755))
}

// exclusiveRaces has two mounts compete for names in a directory, while one of them is frozen or killed.
func exclusiveRaces(f *fleet, _, b *mount) {
	claims := []func(m *mount, dir, name string) error{
		func(m *mount, dir, name string) error {
			fd, err := syscall.Open(m.path(dir, name), syscall.O_CREAT|syscall.O_EXCL|syscall.O_WRONLY|syscall.O_CLOEXEC, 0o644)
			if err == nil {
				_ = syscall.Close(fd) // the name is taken, even if the mount has died
			}
			return err
		},
		func(m *mount, dir, name string) error { return syscall.Mkdir(m.path(dir, name), 0o755) },
		func(m *mount, dir, name string) error { return syscall.Link(m.path(dir, "0"), m.path(dir, name)) },
		func(m *mount, dir, name string) error {
			own := m.path(dir, fmt.Sprint(name, ".", m.ID))
			if err := os.WriteFile(own, nil, 0o644); err != nil {
				return err
			}
			return unix.Renameat2(unix.AT_FDCWD, own, unix.AT_FDCWD, m.path(dir, name), unix.RENAME_NOREPLACE)
		},
	}
	for round := range mountSize(f.T, "RACES", 2, 12) {
		a, dir := f.mount(), fmt.Sprint("race", round)
		f.busyDir(a, dir)
		var winners [raceNames]atomic.Int32
		var g errgroup.Group
		for _, m := range []*mount{a, b} {
			g.Go(func() error {
				for i := range winners {
					if m == b && i == round%len(claims) {
						f.strike(a, round%2 == 1, &g)
					}
					if err := claims[i%len(claims)](m, dir, fmt.Sprint("name", i)); err == nil {
						winners[i].Add(1)
					} else if m == b && !errors.Is(err, fs.ErrExist) {
						return fmt.Errorf("name %d: %w", i, err)
					}
				}
				return nil
			})
		}
		f.must(g.Wait())
		for i := range winners {
			if _, err := os.Lstat(b.path(dir, fmt.Sprint("name", i))); err != nil || winners[i].Load() > 1 {
				f.Errorf("round %d: name %d has %d winners; %v", round, i, winners[i].Load(), err)
			}
		}
	}
}

// strike kills a mount, or freezes it for longer than its leases last.
func (f *fleet) strike(m *mount, kill bool, thaw *errgroup.Group) {
	if kill {
		m.mayFail = true
		m.KillNow()
		return
	}
	stopped := m.Signal(syscall.SIGSTOP)
	thaw.Go(func() error {
		time.Sleep(frozenFor)
		return errors.Join(stopped, m.Signal(syscall.SIGCONT))
	})
}

const (
	raceNames = 16
	frozenFor = 3 * time.Second
)
