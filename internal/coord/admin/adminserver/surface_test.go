package adminserver

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"regexp"
	"slices"
	"sort"
	"strconv"
	"strings"
	"sync"
	"testing"

	"gopherwood/client"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/zk"
)

// What ZooKeeper 3.9.5 answers is in testdata/zookeeper-3.9.5, recorded from running servers under useLikeClients: the
// names and types of everything that it tells words and admin commands in ROLE.names, and its metrics with their types
// and values in ROLE.metrics. The latter come from a second ensemble, with its Prometheus provider, because that changes
// mntr:
//
//	go test ./internal/coord/admin/adminserver -run TestRecordSurface \
//	    -surface.record leader,127.0.0.1:2181,http://127.0.0.1:8080,127.0.0.1:2281,http://127.0.0.1:7000/metrics
var recordSurface = flag.String("surface.record", "", "role, client address and admin URL of a running ZooKeeper, and client address and metrics URL of another, with commas")

// surface is where words, commands and metrics are asked.
type surface struct {
	word    func(word string) (string, error)
	command func(name string) (string, error)
	metrics func() (string, error)
}

// useLikeClients does what the clients of a server might: sessions that stay, an ephemeral node, watches that wait and
// watches that fire, and enough reads and writes to tell a thousand from one. The sessions end with the test.
func useLikeClients(t *testing.T, addr string) {
	t.Helper()
	connect := func() *client.Client {
		ctx, cancel := context.WithTimeout(t.Context(), poll.Timeout())
		defer cancel()
		c, err := client.Connect(ctx, addr, client.Options{})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close() })
		return c
	}
	must := func(err error) {
		t.Helper()
		if err != nil && !errors.Is(err, zk.ErrNodeExists) {
			t.Error(err)
		}
	}
	a, b := connect(), connect()
	create := func(path string, mode zk.CreateMode) {
		_, err := a.Create(t.Context(), path, []byte("x"), client.CreateOptions{Mode: mode})
		must(err)
	}
	for _, path := range []string{"/t", "/t/a1", "/load", "/load/a"} {
		create(path, zk.ModePersistent)
	}
	create("/t/e", zk.ModeEphemeral)
	for range 10 {
		_, _, _, err := b.ExistsW(t.Context(), "/load/a")
		must(err)
		_, err = a.Set(t.Context(), "/load/a", nil, client.AnyVersion)
		must(err)
	}
	var wg sync.WaitGroup
	for range 20 {
		wg.Go(func() {
			for range 100 {
				_, err := a.Set(t.Context(), "/load/a", make([]byte, 100), client.AnyVersion)
				must(err)
				_, _, err = a.Get(t.Context(), "/load/a")
				must(err)
			}
		})
	}
	wg.Wait()
	for c, path := range map[*client.Client]string{a: "/t/a1", b: "/none"} {
		_, _, _, err := c.ExistsW(t.Context(), path)
		must(err)
	}
}

var surfaceWords = []string{"conf", "cons", "crst", "dirs", "dump", "envi", "ruok", "srst", "srvr", "stat", "wchc", "wchp", "wchs", "mntr", "isro", "hash", "gtmk", "stmk"}

var surfaceCommands = []string{"configuration", "connection_stat_reset", "connections", "dirs", "dump", "environment", "get_trace_mask", "hash",
	"initial_configuration", "is_read_only", "last_snapshot", "leader", "monitor", "observer_connection_stat_reset", "observers", "restore", "ruok",
	"server_stats", "set_trace_mask", "snapshot", "stat_reset", "stats", "system_properties", "voting_view", "watch_summary", "watches",
	"watches_by_path", "zabstate"}

// names is every name of the surface, sorted: "word conf clientPort", "command dirs datadir_size number".
func (s *surface) names() ([]string, error) {
	set := map[string]bool{}
	for _, w := range surfaceWords {
		text, err := s.word(w)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", w, err)
		}
		for _, n := range wordNames(w, text) {
			set["word "+w+" "+n] = true
		}
	}
	for _, c := range surfaceCommands {
		if c == "restore" { // not by GET
			continue
		}
		text, err := s.command(c)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", c, err)
		}
		var v any
		d := json.NewDecoder(strings.NewReader(text))
		d.UseNumber()
		if err := d.Decode(&v); err != nil {
			return nil, fmt.Errorf("%s: %w\n%s", c, err, text)
		}
		jsonNames(v, "command "+c+" ", set)
	}
	all := make([]string, 0, len(set))
	for n := range set {
		all = append(all, n)
	}
	sort.Strings(all)
	return all, nil
}

var (
	dates   = regexp.MustCompile(`[A-Z][a-z]{2} [A-Z][a-z]{2} \d\d \d\d:\d\d:\d\d [A-Z]{3,4} \d{4}`)
	hexes   = regexp.MustCompile(`0x[0-9a-f]+`)
	addrs   = regexp.MustCompile(`/127\.0\.0\.1:\d+`)
	digests = regexp.MustCompile(`^[0-9a-f]+: -?\d+$`)
	members = regexp.MustCompile(`_\d+_(ack_latency|learner_handler)`)
	numbers = regexp.MustCompile(`-?\d+(\.\d+)?`)
	details = regexp.MustCompile(`[(,]([a-z]+)=`)
)

// wordNames is what stays the same of a word's lines: the keys, or the line without its values.
func wordNames(word, text string) (names []string) {
	for line := range strings.Lines(text) {
		line = strings.TrimRight(line, "\n")
		switch word {
		case "conf", "envi":
			line, _, _ = strings.Cut(line, "=")
		case "mntr":
			name, value, _ := strings.Cut(line, "\t")
			line = members.ReplaceAllString(name, "_*_$1") + " " + kindOf(value)
		case "hash":
			line = digests.ReplaceAllString(line, "ZXID: N")
		case "srvr", "stat", "cons":
			if m := details.FindAllStringSubmatch(line, -1); m != nil {
				for _, f := range m {
					names = append(names, "("+f[1])
				}
				continue
			}
			line, _, _ = strings.Cut(line, ":")
		default:
			for _, r := range []struct {
				re *regexp.Regexp
				by string
			}{{dates, "DATE"}, {hexes, "HEX"}, {addrs, "/ADDR"}} {
				line = r.re.ReplaceAllString(line, r.by)
			}
			if !strings.HasPrefix(strings.TrimSpace(line), "/") {
				line = numbers.ReplaceAllString(line, "N")
			}
		}
		if line != "" {
			names = append(names, line)
		}
	}
	return names
}

// kindOf is what a monitor takes a value for.
func kindOf(value string) string {
	if _, err := strconv.ParseInt(value, 10, 64); err == nil {
		return "number"
	}
	if _, err := strconv.ParseFloat(value, 64); err == nil {
		return "decimal"
	}
	return "text"
}

// jsonNames adds every path to a value with the value's type. The keys of maps that are ids or paths become *.
func jsonNames(v any, at string, set map[string]bool) {
	switch v := v.(type) {
	case map[string]any:
		for k, sub := range v {
			if numbers.FindString(k) == k || strings.HasPrefix(k, "/") {
				k = "*"
			}
			jsonNames(sub, at+"."+members.ReplaceAllString(k, "_*_$1"), set)
		}
	case []any:
		set[at+" list"] = true
		for _, sub := range v {
			jsonNames(sub, at+"[]", set)
		}
	case string:
		set[at+" string"] = true
	case json.Number:
		set[at+" "+kindOf(v.String())] = true
	case bool:
		set[at+" bool"] = true
	case nil:
		set[at+" null"] = true
	}
}

func TestRecordSurface(t *testing.T) {
	if *recordSurface == "" {
		t.Skip("nothing to record")
	}
	parts := strings.Split(*recordSurface, ",")
	get := func(url string) (string, error) {
		r, err := http.Get(url)
		http.DefaultClient.CloseIdleConnections()
		if err != nil {
			return "", err
		}
		defer r.Body.Close()
		b, err := io.ReadAll(r.Body)
		return string(b), err
	}
	s := surface{
		word: func(w string) (string, error) {
			c, err := net.Dial("tcp", parts[1])
			if err != nil {
				return "", err
			}
			defer c.Close()
			if _, err := io.WriteString(c, w); err != nil {
				return "", err
			}
			b, err := io.ReadAll(c)
			return string(b), err
		},
		command: func(name string) (string, error) { return get(parts[2] + "/commands/" + name) },
		metrics: func() (string, error) { return get(parts[4]) },
	}
	useLikeClients(t, parts[1])
	useLikeClients(t, parts[3])
	metrics, err := s.metrics()
	if err != nil {
		t.Fatal(err)
	}
	names, err := s.names()
	if err != nil {
		t.Fatal(err)
	}
	for kind, lines := range map[string][]string{"names": names, "metrics": metricLines(metrics)} {
		if err := os.WriteFile("testdata/zookeeper-3.9.5/"+parts[0]+"."+kind, []byte(strings.Join(lines, "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// surfaceOf asks one member.
func (r *rig) surfaceOf(m *rigMember) *surface {
	return &surface{
		word:    func(w string) (string, error) { return r.word(m, w), nil },
		command: func(name string) (string, error) { return m.get("/commands/" + name), nil },
		metrics: func() (string, error) { return m.get("/metrics"), nil },
	}
}

// TestSurface: every name that ZooKeeper answers is here too, or is listed in testdata/zookeeper-3.9.5/missing with a
// reason; and what is here and not there is listed in testdata/zookeeper-3.9.5/added.
func TestSurface(t *testing.T) {
	missing, added := patterns(t, "missing"), patterns(t, "added")
	for role, servers := range map[string]int{"standalone": 1, "leader": 4, "follower": 4, "observer": 4} {
		t.Run(role, func(t *testing.T) {
			r := newRigWith(t, servers, servers/4, func(_ *server.Config, c *Config) {
				c.FourLetterWords, c.ConfigText = []string{"*"}, map[bool]string{true: "dataDir=/data\n"}[servers == 1]
			})
			m := r.which(role)
			useLikeClients(t, m.addr)
			poll.Until(r.t, "the leader has written /zookeeper/config", func() bool {
				return servers == 1 || m.srv.EnsembleConfig() != ""
			})
			metrics := m.get("/metrics") // some words reset them
			got, err := r.surfaceOf(m).names()
			if err != nil {
				t.Fatal(err)
			}
			want := readLines(t, "testdata/zookeeper-3.9.5/"+role+".names")
			for _, n := range want {
				if !slices.Contains(got, n) && !matches(missing, n) {
					t.Errorf("ZooKeeper has, and this server lacks: %s", n)
				}
			}
			for _, n := range got {
				if !slices.Contains(want, n) && !matches(added, n) {
					t.Errorf("ZooKeeper lacks: %s", n)
				}
			}
			compareMetrics(t, role, metrics)
		})
	}
}

func readLines(t *testing.T, file string) (lines []string) {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		if line = strings.TrimRight(line, "\n"); line != "" && !strings.HasPrefix(line, "#") {
			lines = append(lines, line)
		}
	}
	return lines
}

// patterns reads regular expressions, one a line, which match whole names.
func patterns(t *testing.T, name string) (all []*regexp.Regexp) {
	t.Helper()
	for _, line := range readLines(t, "testdata/zookeeper-3.9.5/"+name) {
		all = append(all, regexp.MustCompile("^(?:"+line+")$"))
	}
	return all
}

func matches(all []*regexp.Regexp, name string) bool {
	return slices.ContainsFunc(all, func(re *regexp.Regexp) bool { return re.MatchString(name) })
}
