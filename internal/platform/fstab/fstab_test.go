package fstab

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestMountTables(t *testing.T) {
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	tables := mountTables{expected: dir + "/fstab", mounted: dir + "/mounts"}
	fstab := "a / ext4\n#b /mnt/old ext4\n\nc none swap\nd /mnt/disk1/ xfs\ne /mnt/disk2 xfs\nf /mnt/a\\040b xfs\ng " + dir + "/link xfs\n"
	mounts := "a / ext4\ne /mnt/disk2 xfs\ng " + dir + " xfs\n"
	if err := errors.Join(os.WriteFile(tables.expected, []byte(fstab), 0o600), os.Symlink(dir, dir+"/link")); err != nil {
		t.Fatal(err)
	}
	if err := tables.check("/mnt/disk1"); err != nil {
		t.Errorf("without a list of mounts: %v", err)
	}
	if err := os.WriteFile(tables.mounted, []byte(mounts), 0o600); err != nil {
		t.Fatal(err)
	}
	for disk, usable := range map[string]bool{
		"/mnt/disk1": false, "/mnt/disk1/ark": false, "/mnt/a b/ark": false,
		"/mnt/disk10/ark": true, "/mnt/disk2/ark": true, "/mnt/old/ark": true, "/var/lib/ark": true, dir + "/link/ark": true,
	} {
		if err := tables.check(disk); (err == nil) != usable {
			t.Errorf("%s: %v", disk, err)
		}
	}
}

func TestParseMounts(t *testing.T) {
	const table = `30 1 0:40 / /mnt/my\040ark rw shared:7 - autofs systemd-1 rw,fd=5
31 30 0:41 /sub /mnt/my\040ark rw,nosuid - fuse.gopherwood a:7400,b:7400 rw,user_id=0
32 1 0:42 / /mnt/other rw shared:8 master:2 - tmpfs  rw
`
	want := []Mount{
		{"0:40", "/", "/mnt/my ark", "autofs", "systemd-1", "rw,fd=5"},
		{"0:41", "/sub", "/mnt/my ark", "fuse.gopherwood", "a:7400,b:7400", "rw,user_id=0"},
		{"0:42", "/", "/mnt/other", "tmpfs", "", "rw"},
	}
	if got := ParseMounts([]byte(table)); !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}
