package transfer

import (
	"encoding/binary"
	"errors"
	"io/fs"
	"os"
	"testing"

	"golang.org/x/sys/unix"

	"gopherwood/ark"
	"gopherwood/internal/platform/test/testenv"
)

// acl encodes an ACL with one named entry, in which the owner and the mask allow everything.
func acl(namedTag, named, group, others uint16) []byte {
	entries := [][2]uint16{{0x01, 7}, {namedTag, named}, {aclOwningGroup, group}, {0x10, 7}, {0x20, others}}
	if namedTag == aclNamedGroup {
		entries[1], entries[2] = entries[2], entries[1]
	}
	b := binary.LittleEndian.AppendUint32(nil, 2)
	for _, e := range entries {
		b = binary.LittleEndian.AppendUint16(binary.LittleEndian.AppendUint16(b, e[0]), e[1])
		b = binary.LittleEndian.AppendUint32(b, 2003)
	}
	return b
}

func (f *fixture) setXattr(file, name string, value []byte) {
	f.Helper()
	err := unix.Setxattr(file, name, value, 0)
	if errors.Is(err, errors.ErrUnsupported) {
		testenv.Missing(f.T, "a temporary directory with ACLs and extended attributes")
	}
	f.must(err)
}

func (f *fixture) wantPerm(name string, want fs.FileMode) {
	f.Helper()
	i, err := f.client.Stat(f.Context(), name)
	if f.must(err); i.Mode().Perm() != want {
		f.Errorf("%s has mode %o, want %o", name, i.Mode().Perm(), want)
	}
}

func TestPutGivesNoMoreThanTheACL(t *testing.T) {
	f := newFixture(t, startServer(t))
	for _, c := range []struct {
		acl  []byte
		want fs.FileMode
	}{
		{acl(aclNamedUser, 6, 0, 0), 0o700},
		{acl(aclNamedUser, 7, 5, 4), 0o754},
		{acl(aclNamedUser, 0, 5, 5), 0o700},
		{acl(aclNamedGroup, 1, 5, 5), 0o751},
	} {
		f.write("dir/file", "data")
		f.setXattr("dir", aclName, c.acl)
		f.setXattr("dir/file", aclName, c.acl)
		f.wantFailures(f.put("dir", "/t", Options{Exact: true}), "dir: the POSIX ACL", "dir/file: the POSIX ACL")
		f.wantPerm("/t", c.want)
		f.wantPerm("/t/file", c.want)
	}
}

func TestExtendedAttributesAreCopied(t *testing.T) {
	f := newFixture(t, startServer(t))
	f.write("dir/file", "data")
	for _, name := range []string{"dir", "dir/file"} {
		f.setXattr(name, "user.origin", []byte(name))
	}
	f.must(os.Chmod("dir/file", 0o444), f.put("dir", "/t", Options{}), f.get("/t", "back", Options{}))
	f.wantSameTrees("dir", "back")
	f.setXattr("dir", "user.origin", []byte("later"))
	want := func(name, want string) {
		t.Helper()
		if got, err := (xattrFile{path: name}).get("user.origin"); err != nil || string(got) != want {
			t.Errorf("%s has %q, %v; want %q", name, got, err, want)
		}
	}
	want("back", "dir")
	want("back/file", "dir/file")

	f.must(os.Chmod("back/file", 0o644), f.client.Chmod(t.Context(), "/t/file", 0o644))
	f.must(f.client.Setxattr(t.Context(), "/t/file", "user.origin", []byte("changed"), ark.XattrAny))
	f.must(f.client.Setxattr(t.Context(), "/t/file", "other.name", nil, ark.XattrAny))
	f.must(f.client.Setxattr(t.Context(), "/t/file", "security.selinux", nil, ark.XattrAny))
	f.setXattr("back/file", "user.stale", nil)
	f.wantFailures(f.get("/t", "back", Options{Exact: true, Resume: true}), `"other.name" is not copied`)
	want("back/file", "changed")
	if _, err := (xattrFile{path: "back/file"}).get("user.stale"); !errors.Is(err, unix.ENODATA) {
		t.Errorf("an attribute that the source lacks has remained: %v", err)
	}

	f.wantFailures(CopyFile(t.Context(), f.client, "/t/file", "/t/copy", f.options(Options{})), `"other.name"`)
	if got, err := f.client.Getxattr(t.Context(), "/t/copy", "user.origin"); err != nil || string(got) != "changed" {
		t.Errorf("cp gives %q, %v", got, err)
	}
}

func TestGetDropsAnInheritedACL(t *testing.T) {
	f := newFixture(t, startServer(t))
	f.write("dir/file", "data")
	f.must(unix.Mkfifo("dir/fifo", 0o640), f.put("dir", "/t", Options{}), os.Mkdir("shared", 0o755))
	f.setXattr("shared", "system.posix_acl_default", acl(aclNamedUser, 7, 7, 0))
	f.must(f.get("/t", "shared", Options{}))
	f.wantSameTrees("dir", "shared/t")
	for _, name := range []string{"shared/t", "shared/t/file", "shared/t/fifo"} {
		if _, err := (xattrFile{path: name}).get(aclName); !errors.Is(err, unix.ENODATA) {
			t.Errorf("%s has an ACL: %v", name, err)
		}
	}
}

func TestAnotherGroupGainsNothing(t *testing.T) {
	for mode, want := range map[fs.FileMode]fs.FileMode{0o640: 0o600, 0o775: 0o755, 0o604: 0o600, 0o644: 0o644} {
		m, local := metadata{mode: mode, gid: 3000}, &unprivileged{}
		err := (&localDestination{report: &report{}}).apply(local, m, location{})
		if err != nil || fs.FileMode(local.bits) != want {
			t.Errorf("get of %o: %o, %v", mode, local.bits, err)
		}
		d := &arkDestination{report: &report{}}
		d.user.UID, d.user.GID = 2001, 2001
		if got := *d.attributes(m, location{}).Mode; got != want {
			t.Errorf("put of %o: %o", mode, got)
		}
	}
}

func TestCopyIntoAnotherGroup(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can give a file to any group")
	}
	f := newFixture(t, startServer(t))
	f.write("file", "data")
	f.must(os.Chmod("file", 0o640), f.put("file", "/t/file", Options{}))
	f.must(CopyFile(t.Context(), f.client, "/t/file", "/t/same", Options{}))
	f.must(f.client.Chown(t.Context(), "/t/file", 0, 3000))
	f.must(CopyFile(t.Context(), f.client, "/t/file", "/t/other", Options{}))
	f.wantPerm("/t/same", 0o640)
	f.wantPerm("/t/other", 0o600)

	f.must(f.client.Chmod(t.Context(), "/t/other", 0o666))
	f.must(CopyFile(t.Context(), f.client, "/t/same", "/t/other", Options{}))
	f.wantPerm("/t/other", 0o640)
}

func TestDirectoryIsNeverMoreOpenThanTheResult(t *testing.T) {
	f := newFixture(t, startServer(t))
	e := &entry{metadata: metadata{mode: fs.ModeDir | 0o750}, to: location{root: "/t"}}
	f.must((&arkDestination{client: f.client}).makeDir(t.Context(), e))
	f.wantPerm("/t", 0o700)
	f.must(f.client.Chmod(t.Context(), "/t", 0o777), (&arkDestination{client: f.client}).makeDir(t.Context(), e))
	f.wantPerm("/t", 0o750)

	e.to.root = "local"
	f.must(os.Mkdir("local", 0o755), os.Chmod("local", 0o777), (&localDestination{}).makeDir(t.Context(), e))
	if i, err := os.Stat("local"); err != nil || i.Mode().Perm() != 0o750 {
		t.Errorf("the local directory is %v, %v", i, err)
	}
}
