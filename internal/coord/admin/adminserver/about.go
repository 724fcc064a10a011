package adminserver

import (
	"cmp"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"gopherwood/internal/engine/raftlog"
	"gopherwood/internal/platform/vfs"
)

// What a server is and what it runs in: its version, its configuration, its environment.

// compatible is the version of ZooKeeper whose behaviour this is; clients parse it.
const compatible = "3.9.5"

// brand is in every version of this program, and in none of ZooKeeper's.
const brand = "-gopherwood-"

func (o *Operator) version() string {
	return compatible + brand + o.cfg.Version + ", built on " + buildDate()
}

// ProgramVersion is this program's version out of what servers say to be compatible; "" if it is another program's.
func ProgramVersion(text string) string {
	_, ours, _ := strings.Cut(text, brand)
	ours, _, _ = strings.Cut(ours, ", ")
	return ours
}

// buildDate is when the sources of this binary were committed, for people who compare versions.
var buildDate = sync.OnceValue(func() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, kv := range info.Settings {
			if t, err := time.Parse(time.RFC3339, kv.Value); kv.Key == "vcs.time" && err == nil {
				return t.UTC().Format("2006-01-02 15:04 MST")
			}
		}
	}
	return "an unknown date with " + runtime.Version()
})

// field is a line of conf and, under ZooKeeper's other name for it, of the command configuration over HTTP.
type field struct {
	text, json string
	value      any
}

func (o *Operator) configuration() []field {
	a := o.srv.Account()
	_, port, _ := net.SplitHostPort(a.ClientAddr)
	secure := -1
	if _, p, err := net.SplitHostPort(o.cfg.SecureClientAddr); err == nil {
		secure, _ = strconv.Atoi(p)
	}
	n, _ := strconv.Atoi(port) // -1 would be ZooKeeper's "none"; 0 says the same
	d := o.dirs()
	id := o.limits.ID
	if len(o.limits.Members) == 0 {
		id = 0 // a server alone has no number there
	}
	all := []field{
		{"clientPort", "client_port", n},
		{"secureClientPort", "", secure},
		{"dataDir", "data_dir", o.cfg.DataDir},
		{"dataDirSize", "", d.dataBytes},
		{"dataLogDir", "data_log_dir", d.log},
		{"dataLogSize", "", d.logBytes},
		{"tickTime", "tick_time", o.limits.TickMs},
		{"maxClientCnxns", "max_client_cnxns", o.limits.MaxConnsPerIP},
		{"minSessionTimeout", "min_session_timeout", o.limits.MinSessionTimeoutMs},
		{"maxSessionTimeout", "max_session_timeout", o.limits.MaxSessionTimeoutMs},
		{"clientPortListenBacklog", "client_port_listen_backlog", o.cfg.ListenBacklog},
		{"serverId", "server_id", id},
	}
	if self, ok := a.Members[o.limits.ID]; ok {
		peerType := boolean(self.Observer) // QuorumPeer.LearnerType
		all = append(all, field{"initLimit", "", o.cfg.InitLimit}, field{"syncLimit", "", o.cfg.SyncLimit},
			field{"electionAlg", "", 3}, field{"electionPort", "", self.ElectionPort()}, field{"quorumPort", "", self.PeerPort}, field{"peerType", "", peerType})
	}
	return all
}

// environment is what this process runs in, under the names that ZooKeeper's clients look for (Environment.list).
func (o *Operator) environment() [][2]string {
	or := func(v string, err error) string {
		if err != nil || v == "" {
			return "<NA>"
		}
		return v
	}
	name, home := "<NA>", "<NA>"
	if u, err := user.Current(); err == nil {
		name, home = u.Username, u.HomeDir
	}
	kernel, err := os.ReadFile("/proc/sys/kernel/osrelease")
	const mb = 1 << 20
	var mem runtime.MemStats
	runtime.ReadMemStats(&mem)
	return [][2]string{
		{"zookeeper.version", o.version()},
		{"host.name", or(os.Hostname())},
		{"java.version", "<NA>"},
		{"java.vendor", "<NA>"},
		{"java.home", "<NA>"},
		{"java.class.path", "<NA>"},
		{"java.library.path", "<NA>"},
		{"java.io.tmpdir", os.TempDir()},
		{"java.compiler", "<NA>"},
		{"go.version", runtime.Version()},
		{"os.name", runtime.GOOS},
		{"os.arch", runtime.GOARCH},
		{"os.version", or(strings.TrimSpace(string(kernel)), err)},
		{"user.name", name},
		{"user.home", home},
		{"user.dir", or(os.Getwd())},
		{"os.memory.free", strconv.FormatUint((mem.HeapSys-mem.HeapInuse)/mb, 10) + "MB"},
		{"os.memory.max", strconv.FormatUint(mem.Sys/mb, 10) + "MB"},
		{"os.memory.total", strconv.FormatUint(mem.Sys/mb, 10) + "MB"},
	}
}

// withoutSecrets replaces the values of a configuration file's keys that sound like a secret.
func withoutSecrets(text string) string {
	var b strings.Builder
	hidden := false // the line before has a secret, and is continued
	for line := range strings.Lines(text) {
		continued := strings.HasSuffix(strings.TrimRight(line, "\r\n"), `\`)
		start := len(line) - len(strings.TrimLeft(line, " \t\f#!")) // a secret that is commented out may still be valid
		end := start + strings.IndexAny(line[start:], "=: \t")
		switch assigned, _, found := strings.Cut(line, "="); {
		case hidden:
			line, hidden = "", continued
		case end > start && isSecret(strings.ToLower(line[start:end])):
			line, hidden = line[:end]+"=(not shown)\n", continued
		case found && isSecret(strings.ToLower(assigned)): // as in "# old: password=…"
			line = assigned + "=(not shown)\n"
		}
		b.WriteString(line)
	}
	return b.String()
}

func isSecret(key string) bool {
	words := []string{"password", "passwd", "secret", "superdigest", "superuser", "jaas"}
	return slices.ContainsFunc(words, func(w string) bool { return strings.Contains(key, w) })
}

// dirs are the data directory and the log directory, with their sizes. Without a log directory both are the same.
type dirs struct {
	data, log           string
	dataBytes, logBytes int64
}

// segmentDir is the directory with the Raft log's segments; "" if they are in the data directory.
func segmentDir(c *Config) string {
	if c.LogDir == "" {
		return ""
	}
	home := filepath.Join(c.DataDir, "log")
	if at, err := raftlog.Locate(cmp.Or(c.FS, vfs.OS()), home, c.LogDir); err == nil && at != home {
		return at
	}
	return ""
}

// unusedLogDir is the configured log directory if the log is not there.
func unusedLogDir(c *Config) string {
	if c.LogDir == "" || vfs.SameDir(c.LogDir, c.DataDir) || vfs.SameDir(c.LogDir, filepath.Join(c.DataDir, "log")) || segmentDir(c) != "" {
		return ""
	}
	if _, err := raftlog.Owner(cmp.Or(c.FS, vfs.OS()), filepath.Join(c.DataDir, "log")); err != nil { // there is no log yet
		return ""
	}
	return vfs.Absolute(c.LogDir)
}

func (o *Operator) dirs() dirs {
	size := o.cfg.DirBytes(o.cfg.DataDir)
	if segments := segmentDir(&o.cfg); segments != "" {
		return dirs{o.cfg.DataDir, o.cfg.LogDir, size, o.cfg.DirBytes(segments)}
	}
	return dirs{o.cfg.DataDir, o.cfg.DataDir, size, size}
}
