package main

import (
	"fmt"
	"maps"
	"slices"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

// calledScript is a script under whose links the program is called by their names, also by who runs them with bash.
const (
	calledScript = "usr/local/lib/gopherwood/called.sh"
	calledText   = "#!/bin/bash\nexec -a \"$0\" /usr/local/bin/gopherwood \"$@\"\n"
)

// flavour is an image that takes the place of another one.
type flavour struct {
	suffix  string // of its tag
	about   string
	user    int               // of the data
	group   int               // likewise
	scripts []string          // names of the program
	links   map[string]string // further ones
	folders []string          // that the user may write to
	config  v1.Config
}

const path = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

var flavours = []flavour{
	{
		about: "Gopherwood in the place of ZooKeeper's official image", user: 1000, group: 1000,
		scripts: []string{"docker-entrypoint.sh", "gopherwood/bin/zkServer.sh", "gopherwood/bin/zkCli.sh"},
		links:   map[string]string{"usr/local/bin/nc": "gopherwood"},
		folders: []string{"conf/", "data/", "datalog/", "logs/"},
		config: v1.Config{
			Entrypoint: []string{"/docker-entrypoint.sh"}, Cmd: []string{"zkServer.sh", "start-foreground"}, WorkingDir: "/gopherwood",
			Env:         []string{"PATH=" + path + ":/gopherwood/bin", "ZOO_CONF_DIR=/conf", "ZOO_DATA_DIR=/data", "ZOO_DATA_LOG_DIR=/datalog", "ZOO_LOG_DIR=/logs", "ZOOCFGDIR=/conf"},
			Volumes:     map[string]struct{}{"/data": {}, "/datalog": {}, "/logs": {}},
			Healthcheck: &v1.HealthConfig{Test: []string{"CMD", "zkServer.sh", "status"}, Interval: 10 * time.Second, Timeout: 6 * time.Second, StartPeriod: 30 * time.Second, Retries: 3},
		},
	},
	{
		suffix: "-bitnami", about: "Gopherwood in the place of Bitnami's image of ZooKeeper", user: 1001, group: 0,
		scripts: []string{
			"opt/bitnami/scripts/zookeeper/entrypoint.sh", "opt/bitnami/scripts/zookeeper/setup.sh", "opt/bitnami/scripts/zookeeper/run.sh",
			"opt/bitnami/scripts/zookeeper/healthcheck.sh", "opt/bitnami/zookeeper/bin/zkServer.sh", "opt/bitnami/zookeeper/bin/zkCli.sh", "entrypoint.sh", "run.sh",
		},
		links:   map[string]string{"usr/local/bin/nc": "gopherwood", "usr/local/bin/openssl": "gopherwood", "usr/local/bin/keytool": "gopherwood"},
		folders: []string{"bitnami/", "bitnami/zookeeper/", "bitnami/zookeeper/data/", "opt/bitnami/zookeeper/conf/", "opt/bitnami/zookeeper/logs/"},
		config: v1.Config{
			Entrypoint: []string{"/opt/bitnami/scripts/zookeeper/entrypoint.sh"}, Cmd: []string{"/opt/bitnami/scripts/zookeeper/run.sh"}, User: "1001", WorkingDir: "/",
			Env: []string{"PATH=/opt/bitnami/zookeeper/bin:" + path, "HOME=/", "ZOO_LOG_DIR=/opt/bitnami/zookeeper/logs", "ZOOCFGDIR=/opt/bitnami/zookeeper/conf"},
		},
	},
	{
		suffix: "-confluent", about: "Gopherwood in the place of Confluent's image cp-zookeeper", user: 1000, group: 0,
		scripts: []string{
			"etc/confluent/docker/run", "etc/confluent/docker/configure", "etc/confluent/docker/ensure", "etc/confluent/docker/launch",
			"usr/bin/zookeeper-server-start", "usr/bin/zookeeper-shell",
		},
		links: map[string]string{
			"usr/local/bin/nc": "gopherwood", "usr/local/bin/cub": "gopherwood",
			"bin/zookeeper-shell": "/" + calledScript, // /bin is /usr/bin in Confluent's image
		},
		folders: []string{"etc/kafka/", "etc/zookeeper/secrets/", "var/lib/zookeeper/", "var/lib/zookeeper/data/", "var/lib/zookeeper/log/"},
		config: v1.Config{
			Cmd: []string{"/etc/confluent/docker/run"}, User: "1000:1000", WorkingDir: "/",
			Env:     []string{"PATH=" + path, "HOME=/", "COMPONENT=zookeeper"},
			Volumes: map[string]struct{}{"/var/lib/zookeeper/data": {}, "/var/lib/zookeeper/log": {}, "/etc/zookeeper/secrets": {}},
		},
	},
}

// files are the flavour's layer.
func (f *flavour) files() []file {
	all := []file{
		{name: "etc/passwd", data: fmt.Appendf(nil, "root:x:0:0:root:/root:/bin/bash\nzookeeper:x:%d:%d::/:/bin/bash\nnobody:x:65534:65534::/:/bin/false\n", f.user, f.group)},
		{name: "etc/group", data: fmt.Appendf(nil, "root:x:0:\nzookeeper:x:%d:\nnogroup:x:65534:\n", f.user)},
		{name: "etc/hosts", data: []byte("127.0.0.1 localhost\n::1 localhost\n")}, // engines lay their own over it
		{name: "etc/nsswitch.conf", data: []byte("passwd: files\ngroup: files\nhosts: files dns\n")},
	}
	for _, name := range f.scripts {
		all = append(all, file{name: name, target: "/" + calledScript})
	}
	for _, name := range slices.Sorted(maps.Keys(f.links)) {
		all = append(all, file{name: name, target: f.links[name]})
	}
	for _, name := range f.folders {
		all = append(all, file{name: name, mode: 0o775, owner: f.user, group: f.group})
	}
	return all
}

// image is the flavour on top of the layers that all share.
func (f *flavour) image(r *release, arch string, shared []mutate.Addendum) (v1.Image, error) {
	own, err := layer(f.files(), r.created)
	if err != nil {
		return nil, err
	}
	top := mutate.Addendum{Layer: own, History: v1.History{CreatedBy: f.about, Created: v1.Time{Time: r.created}}}
	image, err := mutate.Append(mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), types.OCIConfigJSON), append(slices.Clone(shared), top)...)
	if err != nil {
		return nil, err
	}
	config, err := image.ConfigFile()
	if err != nil {
		return nil, err
	}
	config = config.DeepCopy()
	config.OS, config.Architecture, config.Created, config.Config = "linux", arch, v1.Time{Time: r.created}, f.config
	config.Config.ExposedPorts = map[string]struct{}{"2181/tcp": {}, "2888/tcp": {}, "3888/tcp": {}, "8080/tcp": {}}
	config.Config.Labels = map[string]string{
		"org.opencontainers.image.title": "Gopherwood", "org.opencontainers.image.description": f.about,
		"org.opencontainers.image.version": r.version, "org.opencontainers.image.revision": r.commit,
		"org.opencontainers.image.created": r.created.Format(time.RFC3339), "org.opencontainers.image.licenses": "Apache-2.0",
	}
	return mutate.ConfigFile(image, config)
}
