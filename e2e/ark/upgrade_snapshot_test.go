package ark

import (
	"bytes"
	"os"
	"path/filepath"
)

// checkSnapshot makes a snapshot and a clone of what the release has written, and changes the clone. The release's
// commands may fail on those, but must get no wrong data.
func (u *upgrade) checkSnapshot() {
	u.now.ok("snapshot", "create", "/", "/snapshot")
	u.now.ok("snapshot", "clone", "/snapshot", "/clone")
	name, data := oldFile(earlyFiles)
	for name, want := range map[string][]byte{name: data, "/sparse": u.sparse} {
		file, err := u.look.Edit(u.Context(), "/clone"+name)
		u.must(err)
		_, err = file.WriteAt([]byte("new"), 0)
		u.must(err, file.Close())
		changed := append([]byte("new"), want[3:]...)
		for path, want := range map[string][]byte{name: want, "/snapshot" + name: want, "/clone" + name: changed} {
			if got, err := u.look.ReadFile(u.Context(), path); err != nil || !bytes.Equal(got, want) {
				u.Errorf("%s differs: %v", path, err)
			}
			if got, err := u.old.command(u.Context(), "cat", path).Output(); err == nil && !bytes.Equal(got, want) {
				u.Errorf("the release reads wrong data from %s", path)
			}
		}
	}
	u.old.run("get", "-r", "/snapshot", "fetched") // which takes the attributes from listings
	if got, err := os.ReadFile(filepath.Join(u.old.dir, "fetched", name)); err == nil && !bytes.Equal(got, data) {
		u.Errorf("the release gets %d wrong bytes from a snapshot", len(got))
	}
	changes := [][]string{{"rm", "-r", "/snapshot"}, {"rm", "/snapshot" + name}, {"mv", "/sparse", "/snapshot"}}
	for _, line := range changes {
		if out, code := u.old.run(line...); code == 0 {
			u.Errorf("the release changes a snapshot with %q: %s", line, out)
		}
	}
	u.now.ok("snapshot", "delete", "/snapshot")
	u.now.ok("rm", "-r", "/clone")
}
