package entrypoint

import (
	"slices"
	"strings"
	"testing"
)

// mount writes a mountinfo with the container's root, and mounts in the form "SOURCE DIRECTORY TYPE".
func (c *called) mount(t *testing.T, mounts ...string) {
	t.Helper()
	text := "1 0 0:1 / / rw - overlay overlay rw\n"
	for _, m := range mounts {
		f := strings.Fields(m)
		text += "2 1 8:1 " + f[0] + " " + c.dir + f[1] + " rw,relatime master:1 - " + f[2] + " /dev/sda1 rw\n"
	}
	c.write(t, "proc/self/mountinfo", text)
}

func TestLogDirNeedsADeliberateMount(t *testing.T) {
	const data, named = "/var/lib/docker/volumes/data/_data /data ext4", "/var/lib/docker/volumes/zk_log/_data LOG ext4"
	id := strings.Repeat("0f", 32)
	anonymous := "/var/lib/docker/volumes/" + id + "/_data LOG ext4"
	for name, tt := range map[string]struct {
		mounts []string
		used   bool
	}{
		"a named volume":             {[]string{named}, true},
		"a bind mount":               {[]string{"/srv/zk/log LOG xfs"}, true},
		"a persistent volume":        {[]string{"/ LOG ext4"}, true},
		"a mount over another":       {[]string{anonymous, named}, true},
		"Docker's anonymous volume":  {[]string{anonymous}, false},
		"containerd's":               {[]string{"/var/lib/containerd/io.containerd.grpc.v1.cri/containers/" + id + "/volumes/" + id + " LOG ext4"}, false},
		"Podman's":                   {[]string{"/home/u/.local/share/containers/storage/volumes/" + id + "/_data LOG btrfs"}, false},
		"emptyDir":                   {[]string{"/var/lib/kubelet/pods/1-2/volumes/kubernetes.io~empty-dir/log LOG ext4"}, false},
		"tmpfs":                      {[]string{"/ LOG tmpfs"}, false},
		"nothing":                    {nil, false},
		"a mount with a longer name": {[]string{"/srv LOGs ext4"}, false},
	} {
		start := func(t *testing.T, image, dir, cfg string) *called {
			c, mounts := imageCall(t, ""), []string{data}
			for _, m := range tt.mounts {
				mounts = append(mounts, strings.Replace(m, "LOG", dir, 1))
			}
			if c.mount(t, mounts...); cfg != "" {
				c.write(t, "conf/zoo.cfg", strings.ReplaceAll(cfg, "DIR", c.dir))
			}
			if got := c.startImage(t, image); strings.HasPrefix(got, "refused") {
				t.Fatal(got)
			}
			return c
		}
		t.Run(name, func(t *testing.T) {
			for image, dir := range map[string]string{"official": "/datalog", "bitnami": "/datalog", "confluent": confluentDataLog} {
				c := start(t, image, dir, "")
				cfg := c.file("conf/zoo.cfg") + c.file(confluentConf+"/"+confluentFile)
				if strings.Contains(cfg, "dataLogDir=DIR"+dir+"\n") != tt.used || slices.Contains(c.served, "--data-log-dir=") {
					t.Errorf("%s: %q with\n%s", image, c.served, cfg)
				}
			}
			c := start(t, "official", "/datalog", "dataDir=DIR/data\ndataLogDir=DIR/datalog\n")
			if slices.Contains(c.served, "--data-log-dir=") == tt.used || strings.Contains(c.errs.String(), "is not a mounted volume") == tt.used {
				t.Errorf("with a mounted zoo.cfg: %q, %s", c.served, &c.errs)
			}
		})
	}
}

func TestLogDirFlag(t *testing.T) {
	anonymous := "/volumes/" + strings.Repeat("0f", 32) + "/_data"
	for name, tt := range map[string]struct {
		logDir, mount string
		ignored       bool
	}{
		"on the volume of dataDir": {"/data/log", anonymous + " /data ext4", false},
		"below a mount":            {"/disk/zk/log", "/ /disk ext4", false},
		"with a space":             {"/my log", `/ /my\040log ext4`, false},
		"ZooKeeper's log":          {"", anonymous + " /datalog ext4", true},
	} {
		c := imageCall(t, "")
		c.mount(t, tt.mount)
		if c.write(t, "datalog/version-2/log.1", ""); tt.logDir != "" {
			c.write(t, "conf/zoo.cfg", "dataDir="+c.dir+"/data\ndataLogDir="+c.dir+tt.logDir)
		}
		if got := c.startImage(t, "official"); c.served == nil || slices.Contains(c.served, "--data-log-dir=") != tt.ignored {
			t.Errorf("%s: %s", name, got)
		}
	}
}
