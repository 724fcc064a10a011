package entrypoint

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"gopherwood/internal/coord/config"
	"gopherwood/internal/platform/fstab"
)

// The Raft log is the only copy of the latest writes, so it goes to a log directory only if that outlives the container. An
// anonymous volume does not, and the engine makes one for each VOLUME of an image that nobody has mounted.

// wantsLogDir reports whether a generated configuration names dir as its dataLogDir: to use it, or because gopherwood migrate
// import will find ZooKeeper's log there.
func (c *call) wantsLogDir(dir string) bool {
	info, err := os.Stat(filepath.Join(dir, "version-2"))
	return dir != "" && (err == nil && info.IsDir() || c.isDurable(dir))
}

// logDirFlags keeps the server from using a dataLogDir that nobody has mounted.
func (c *call) logDirFlags(cfg *config.Config) []string {
	if dir := cfg.LogDir; dir != "" && !c.isDurable(dir) && c.mountOf(dir).Dir != c.mountOf(cfg.DataDir).Dir {
		c.say("dataLogDir=%s is not a mounted volume, so the Raft log stays in %s; mount a named volume or a directory there to use it", dir, cfg.DataDir)
		return []string{"--data-log-dir="}
	}
	return nil
}

// disposable matches the sources of anonymous volumes, which have a 64-digit ID, and of Kubernetes' emptyDir.
var disposable = regexp.MustCompile(`/[0-9a-f]{64}(/|$)|/kubernetes\.io~empty-dir/`)

func (c *call) isDurable(dir string) bool {
	m := c.mountOf(dir)
	return len(m.Dir) > 1 && m.Type != "tmpfs" && m.Type != "ramfs" && !disposable.MatchString(m.Root)
}

// mountOf is the mount that holds dir, or would.
func (c *call) mountOf(dir string) (found fstab.Mount) {
	dir, _ = filepath.Abs(dir) // "" is on no mount
	if target, err := filepath.EvalSymlinks(dir); err == nil {
		dir = target
	}
	text, _ := os.ReadFile(c.root + "/proc/self/mountinfo") // without it nothing is known to be mounted
	for _, m := range fstab.ParseMounts(text) {
		if strings.HasPrefix(dir+"/", strings.TrimSuffix(m.Dir, "/")+"/") && len(m.Dir) >= len(found.Dir) {
			found = m
		}
	}
	return found
}
