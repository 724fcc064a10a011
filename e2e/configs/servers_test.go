package configs

import (
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"gopherwood/e2e/internal/ensemble"
	"gopherwood/internal/platform/sock/socktest"
)

// exportEnvironment starts the script of both kinds of server, which runs in the server's directory with the command as its arguments.
const exportEnvironment = `unset JVMFLAGS SERVER_JVMFLAGS KAFKA_OPTS KAFKA_HEAP_OPTS; set -a; . ./environment; set +a; `

// scripts pass options to ZooKeeper's JVM as the scripts of the distributions do.
var scripts = map[string]string{
	"zkServer": `ZOOCFGDIR=$PWD; for f in zookeeper-env.sh java.env; do if [ -f $f ]; then . ./$f; fi; done; ` +
		`exec "${@:1:$#-2}" $SERVER_JVMFLAGS $JVMFLAGS "${@: -2}"`,
	"kafka": `exec "${@:1:$#-2}" $KAFKA_HEAP_OPTS $KAFKA_OPTS "${@: -2}"`,
}

var (
	placeholder = regexp.MustCompile(`@[A-Z]+[0-9]?@`)
	dataLogDir  = regexp.MustCompile(`(?m)^dataLogDir=(\S+)`)
)

type server struct {
	*ensemble.Server
	securePort int
	expand     func(text string) string // replaces the placeholders
}

func (s server) write(t *testing.T, files map[string]string) {
	t.Helper()
	for name, text := range files {
		write(t, filepath.Join(s.Dir, name), s.expand(text))
	}
}

func freePort(t *testing.T) int {
	t.Helper()
	port, err := socktest.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	return port
}

// install writes the files of a set's servers, without starting them.
func (l *lab) install(t *testing.T, s *set, target ensemble.Target) (*ensemble.Ensemble, []server) {
	t.Helper()
	cache, err := ensemble.Cache()
	if err != nil {
		t.Fatal(err)
	}
	lib := filepath.Join(cache, "configs", "lib")
	script, classPath := `exec "$@"`, []string{l.classPath}
	if target == ensemble.ZooKeeper {
		script = scripts[s.script]
		for _, pattern := range s.jars {
			jars, _ := filepath.Glob(filepath.Join(lib, pattern))
			if len(jars) == 0 {
				t.Fatalf("no %s in %s: run `make configs`", pattern, lib)
			}
			classPath = append(classPath, jars...)
		}
	}
	e := ensemble.New(t, ensemble.Options{Target: target, Servers: s.servers,
		Prefix:   []string{"bash", "-ec", exportEnvironment + script, "bash"},
		Env:      []string{"KRB5_CONFIG=" + l.kdc.conf()},
		JavaArgs: append(l.javaOptions(), "-cp", strings.Join(classPath, string(os.PathListSeparator)))})
	var servers []server
	for _, process := range e.Servers {
		own := server{Server: process, securePort: freePort(t)}
		values := map[string]any{"DIR": own.Dir, "ID": own.ID, "CLIENT": own.ClientPort, "SECURE": own.securePort, "ADMIN": own.AdminPort,
			"METRICS": freePort(t), "TLS": l.dir, "KRB5": l.kdc.conf(), "LIB": lib}
		for _, peer := range e.Servers {
			id := strconv.Itoa(peer.ID)
			values["CLIENT"+id], values["PEER"+id], values["ELECT"+id] = peer.ClientPort, peer.PeerPort, peer.ElectionPort
		}
		own.expand = func(text string) string {
			return placeholder.ReplaceAllStringFunc(text, func(name string) string {
				value, ok := values[strings.Trim(name, "@")]
				if !ok {
					t.Fatalf("%s: unknown placeholder %s", s.dir, name)
				}
				return fmt.Sprint(value)
			})
		}
		if err := os.RemoveAll(own.Dir); err != nil { // the set replaces the ensemble's default files
			t.Fatal(err)
		}
		servers = append(servers, own)
		if own.ID == s.outsider {
			own.write(t, s.files(t, 0))
		} else {
			own.write(t, s.files(t, own.ID))
		}
		for _, keytab := range s.keytabs {
			l.kdc.keytab(t, filepath.Join(own.Dir, keytab[0]), strings.Fields(own.expand(strings.Join(keytab[1:], " ")))...)
		}
	}
	return e, servers
}

// run starts a set and returns its outcome, which ends at the first member that does not serve.
func (l *lab) run(t *testing.T, s *set, target ensemble.Target) outcome {
	t.Helper()
	e, servers := l.install(t, s, target)
	members := slices.DeleteFunc(slices.Clone(servers), func(m server) bool { return m.ID == s.outsider })
	var got outcome
	startAll := func(when string, awaited []server) (serving bool) {
		for _, m := range servers {
			if err := m.Start(); err != nil {
				t.Fatal(err)
			}
		}
		for _, m := range awaited {
			result := status(t.Context(), m)
			got.add(fmt.Sprintf("server %d%s", m.ID, when), result)
			if result == notServing {
				return false
			}
		}
		return true
	}
	if !startAll("", servers) {
		return got
	}
	first := s.steps[0].name
	for i, step := range s.steps {
		if !step.restart {
			got.add(step.name, l.runClient(t, step, first, members[i%len(members)]))
			continue
		}
		e.KillAll()
		if s.outsider != 0 {
			servers[s.outsider-1].write(t, s.files(t, s.outsider))
		}
		if !startAll(" after a restart", members) {
			return got
		}
	}
	if s.outsider != 0 {
		ctx, cancel := context.WithTimeout(t.Context(), outsiderLimit)
		defer cancel()
		got.add(fmt.Sprintf("server %d after a restart", s.outsider), status(ctx, servers[s.outsider-1]))
	}
	if match := dataLogDir.FindStringSubmatch(read(t, members[0].ConfigPath())); match != nil {
		got.add("dataLogDir", usage(match[1], "/"+first+"/"+first))
	}
	return got
}

const notServing = "does not serve"

// status waits until a server serves or exits. It does not tell leaders from followers, because any server may win the election.
func status(ctx context.Context, s server) string {
	switch mode, err := s.WaitServing(ctx); {
	case err != nil:
		return notServing
	case mode == "leader" || mode == "follower":
		return "in the quorum"
	default:
		return mode
	}
}

// usage says whether any file below dir mentions a znode.
func usage(dir, znode string) string {
	result := "has no transactions"
	_ = filepath.WalkDir(dir, func(name string, entry fs.DirEntry, err error) error { // a missing directory has none
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		if data, err := os.ReadFile(name); err == nil && bytes.Contains(data, []byte(znode)) {
			result = "has the transactions"
		}
		return nil
	})
	return result
}
