package adminserver

import (
	"bytes"
	"encoding/json"
	"io"
	"regexp"
	"strings"
	"testing"
	"time"

	"gopherwood/client"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/zk"
)

func TestHandler(t *testing.T) {
	r := newRig(t, 3, nil)
	m := r.leader()
	c := r.client(m)
	r.create(c, "/a", "x", zk.ModePersistent)
	for range 3 {
		if _, _, err := c.Get(t.Context(), "/a"); err != nil {
			t.Fatal(err)
		}
	}
	r.synced(m, 2)
	for _, tc := range []struct {
		path string
		code int
		want string
	}{
		{"/healthz", 200, "^ok\n$"},
		{"/readyz", 200, "^ok: leader\n$"},
		{"/metrics", 200, `(?s)\nznode_count 6\n.*`},
		{"/metrics", 200, `(?s)\n# TYPE packets_received counter\npackets_received \d+\n`},
		{"/metrics", 200, `(?s)\nreadlatency\{quantile="0.99"\} .*\nupdatelatency_count 1\n`},
		{"/metrics", 200, `(?s)\nop_count_create 1\n.*quorum_size 3\n.*synced_followers 2\n`},
		{"/metrics", 200, `\nop_count_get_data 3\n`},
		{"/metrics", 200, `\nop_latency_seconds_bucket\{op="get_data",le="\+Inf"\} 3\n`},
		{"/metrics", 200, `\nop_latency_seconds_count\{op="create"\} 1\n`},
		{"/metrics", 200, `\nstage_seconds_bucket\{stage="apply",le="\+Inf"\} 1\n`},
		{"/metrics", 200, `\nstage_seconds_count\{stage="reply"\} `},
		{"/commands", 200, `<a href="/commands/stats">stats</a>`},
		{"/commands/", 200, `<a href="/commands/stats">stats</a>`},
		{"/commands/nonsense", 200, `(?s)"error": "Unknown command: nonsense"`},
		{"/nonsense", 404, ""},
	} {
		poll.NoError(t, tc.path+" matches", func() error { // a request may be counted after its reply
			w := m.ask("GET", tc.path, "", nil)
			ok := w.Code == tc.code && regexp.MustCompile(tc.want).MatchString(w.Body.String())
			return poll.Expect(ok, "%d, without %s\n%s", w.Code, tc.want, w.Body)
		})
	}
	for _, c := range commands {
		for _, name := range c.names {
			if c.action != 0 || c.names[0] == "set_trace_mask" { // see the other tests
				continue
			}
			body := m.get("/commands/" + name)
			var v map[string]any
			if err := json.Unmarshal([]byte(body), &v); err != nil || v["command"] != c.names[0] || v["error"] != nil {
				t.Errorf("%s: %v\n%s", name, err, body)
			}
		}
	}
}

// TestNotReady: whoever asks a server that can't serve learns why.
func TestNotReady(t *testing.T) {
	srv, err := server.New(server.Config{})
	if err != nil {
		t.Fatal(err)
	}
	m := &rigMember{srv: srv, op: New(Config{}, srv)}
	if w := m.ask("GET", "/readyz", "", nil); w.Code != 503 || w.Body.String() != "no leader is known\n" {
		t.Errorf("readyz without a leader: %d %s", w.Code, w.Body)
	}
	if got := m.get("/commands/ruok"); !strings.Contains(got, "not currently serving") {
		t.Errorf("ruok without a leader: %s", got)
	}
	if w := m.ask("GET", "/metrics", "", nil); w.Code != 200 || !strings.Contains(w.Body.String(), "\nznode_count ") {
		t.Errorf("metrics without a replica: %d", w.Code)
	}
}

// TestRefusals: wrong methods, unknown commands, missing and wrong identities are answered with a sentence, and with
// ZooKeeper's status.
func TestRefusals(t *testing.T) {
	m := newRig(t, 1, nil).members[0]
	huge := strings.NewReader(strings.Repeat("x", 8<<20))
	for _, tc := range []struct {
		method, path, auth string
		body               io.Reader
		code               int
		want               string
	}{
		{"GET", "/commands/nonsense", "", nil, 200, "Unknown command: nonsense"},
		{"GET", "/commands/" + strings.Repeat("a", 5000), "", nil, 200, `"error": "Unknown command: ` + strings.Repeat("a", maxEcho) + `"`},
		{"GET", "/commands/%00%ff%22", "", nil, 200, "Unknown command"},
		{"POST", "/commands/nonsense", "", huge, 200, "Unknown command: nonsense"},
		{"POST", "/commands/ruok", "", huge, 405, "this command requires GET"},
		{"GET", "/commands/restore", "digest a:b", nil, 405, "this command requires POST"},
		{"PUT", "/commands/ruok", "", huge, 405, ""},
		{"DELETE", "/commands/ruok", "", nil, 405, ""},
		{"POST", "/metrics", "", nil, 405, ""},
		{"GET", "/commands/snapshot", "", nil, 401, "Auth info is missing for the command"},
		{"GET", "/commands/snapshot", "nope a:b", nil, 401, "Not authenticated"},
		{"GET", "/commands/snapshot", "digest", nil, 401, "Not authenticated"},
		{"GET", "/commands/snapshot", "digest nopassword", nil, 401, "Not authenticated"},
		{"POST", "/commands/restore", "", huge, 401, "Auth info is missing for the command"},
		{"GET", "/commands/set_trace_mask", "", nil, 200, "setTraceMask requires long traceMask argument"},
		{"GET", "/commands/set_trace_mask?traceMask=abc", "", nil, 200, "got abc"},
		{"GET", "/commands/set_trace_mask?traceMask=306", "", nil, 200, "trace masks are not supported"},
	} {
		w := m.ask(tc.method, tc.path, tc.auth, tc.body)
		if w.Code != tc.code || !strings.Contains(w.Body.String(), tc.want) {
			t.Errorf("%s %.40s %q: %d %s", tc.method, tc.path, tc.auth, w.Code, w.Body)
		}
	}
	if got := m.get("/metrics"); !strings.Contains(got, "\nauth_failed_count 3\n") {
		t.Error("the failed authentications are not counted")
	}
}

// TestSnapshot: what comes is a whole state, and only who may do everything at the root gets it, once per interval.
func TestSnapshot(t *testing.T) {
	r := newRig(t, 1, func(_ *server.Config, c *Config) { c.Interval = time.Nanosecond })
	m := r.members[0]
	c := r.client(m)
	r.create(c, "/a", "x", zk.ModePersistent)
	w := m.ask("GET", "/commands/snapshot", "digest any:body", nil)
	if w.Code != 200 || w.Header().Get("last_zxid") != "0x2" || w.Header().Get("Content-Type") != "application/octet-stream" {
		t.Fatalf("%d %v %s", w.Code, w.Header(), w.Body)
	}
	again := tree.New(tree.Options{})
	if err := again.Restore(bytes.NewReader(w.Body.Bytes())); err != nil {
		t.Fatal(err)
	}
	again.Apply(tree.Env{}, &tree.Command{Kind: tree.KindLevel, Level: tree.BaseLevel}, new(tree.Result))
	if _, digest := m.op.digest(); again.Digest() != digest {
		t.Error("the snapshot is of another state")
	}
	if w := m.ask("GET", "/commands/snap?streaming=false", "ip", nil); w.Code != 200 || !strings.Contains(w.Body.String(), `"command": "snapshot"`) || w.Header().Get("snapshot_size") == "" {
		t.Errorf("without streaming: %d %s", w.Code, w.Body)
	}
	owner, ok := m.srv.Identities("digest", "owner:secret", nil)
	if !ok {
		t.Fatal("no identity")
	}
	acl := []zk.ACL{{Perms: zk.PermAll, ID: owner[0]}, {Perms: zk.PermRead, ID: zk.WorldAnyone}}
	if _, err := c.SetACL(t.Context(), "/", acl, client.AnyVersion); err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		name, auth string
		change     func(*Config)
		code       int
		want       string
	}{
		{"a stranger", "digest any:body", func(*Config) {}, 403, "Not authorized"},
		{"too soon", "digest owner:secret", func(c *Config) { c.Interval = time.Hour }, 429, "admin.rateLimiterIntervalInMS"},
		{"the owner", "digest owner:secret", func(c *Config) { c.Interval = time.Nanosecond }, 200, ""},
		{"disabled", "digest owner:secret", func(c *Config) { c.NoSnapshot = true }, 503, "admin.snapshot.enabled"},
	} {
		tc.change(&m.op.cfg)
		if w := m.ask("GET", "/commands/snapshot", tc.auth, nil); w.Code != tc.code || !strings.Contains(w.Body.String(), tc.want) {
			t.Errorf("%s: %d %s", tc.name, w.Code, w.Body)
		}
	}
}

func TestWithoutSecrets(t *testing.T) {
	got := withoutSecrets("dataDir=/d\nssl.keyStore.password=hunter2\nssl.trustStore.passwd : x\n#password\nDigestAuthenticationProvider.superDigest super:abc=\n")
	want := "dataDir=/d\nssl.keyStore.password=(not shown)\nssl.trustStore.passwd=(not shown)\n#password\nDigestAuthenticationProvider.superDigest=(not shown)\n"
	if got != want {
		t.Errorf("got\n%s", got)
	}
}

// TestCommandURL: admin.commandURL moves the commands.
func TestCommandURL(t *testing.T) {
	m := newRig(t, 1, func(_ *server.Config, c *Config) { c.CommandURL = "/zk/admin" }).members[0]
	if w := m.ask("GET", "/zk/admin/ruok", "", nil); w.Code != 200 || !strings.Contains(w.Body.String(), `"error": null`) {
		t.Errorf("%d %s", w.Code, w.Body)
	}
	if w := m.ask("GET", "/commands/ruok", "", nil); w.Code != 404 {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}

// TestTop: the command shows who asks for what, by prefixes of each depth.
func TestTop(t *testing.T) {
	r := newRig(t, 1, nil)
	m := r.members[0]
	c := r.client(m)
	r.create(c, "/a", "", 0)
	r.create(c, "/a/b", "", 0)
	for range 20 {
		if _, _, err := c.Get(t.Context(), "/a/b"); err != nil {
			t.Fatal(err)
		}
	}
	var got struct {
		Prefixes []struct {
			Path string
			Rate float64 `json:"requests_per_second"`
		} `json:"path_prefixes"`
		Operations []struct{ Operation string }
		Error      *string
	}
	if err := json.Unmarshal([]byte(m.get("/commands/top")), &got); err != nil || got.Error != nil {
		t.Fatal(err, got.Error)
	}
	if len(got.Prefixes) != 2 || got.Prefixes[0].Path != "/a" || got.Prefixes[1].Path != "/a/b" || got.Operations[0].Operation != "get_data" {
		t.Errorf("%+v", got)
	}
	for _, q := range []string{"0", "129", "x", ""} {
		if w := m.ask("GET", "/commands/top?n="+q, "", nil); w.Code != 400 || !strings.Contains(w.Body.String(), "n must be a number from 1 to 128") {
			t.Errorf("n=%s: %d %s", q, w.Code, w.Body)
		}
	}
	off := newRig(t, 1, func(c *server.Config, _ *Config) { c.Unobserved = true }).members[0]
	if got := off.get("/commands/top"); !strings.Contains(got, "disabled") {
		t.Errorf("%s", got)
	}
	if got := off.get("/metrics"); strings.Contains(got, "stage_seconds") || !strings.Contains(got, "\nreadlatency_count ") {
		t.Error("the metrics of a server that does not observe are others than ZooKeeper's")
	}
}
