package feeds

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"gopherwood/internal/coord/discovery"
	"gopherwood/internal/coord/discovery/catalog"
	"gopherwood/internal/coord/discovery/hosts"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

// source is a small tree.
type source struct {
	sync.RWMutex
	tree *tree.Tree
}

func (s *source) Read(f func(*tree.Tree)) {
	s.RLock()
	defer s.RUnlock()
	f(s.tree)
}

func (s *source) put(t *testing.T, path, data string) {
	t.Helper()
	s.Lock()
	defer s.Unlock()
	var r tree.Result
	s.tree.Apply(tree.Env{}, &tree.Command{Kind: tree.KindWrite, Session: 1, Ops: []tree.Op{{Code: zk.OpCreate, Path: path, Data: []byte(data), ACL: zk.OpenACL()}}}, &r)
	if r.Code != zk.OK {
		t.Fatal(path, r.Code)
	}
}

func ask(t *testing.T, h http.Handler, method, url, body string) (int, string) {
	t.Helper()
	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body)))
	b, err := io.ReadAll(w.Result().Body)
	if err != nil {
		t.Fatal(err)
	}
	return w.Code, strings.TrimSpace(string(b))
}

func TestFeeds(t *testing.T) {
	s := &source{tree: tree.New(tree.Options{})}
	s.tree.Apply(tree.Env{}, &tree.Command{Kind: tree.KindCreateSession, Session: 1, Timeout: 4000}, new(tree.Result))
	s.put(t, "/services", "")
	s.put(t, "/services/empty", "")
	s.put(t, "/services/web", "")
	s.put(t, "/services/web/a", `{"address":"10.1.2.3","port":80,"payload":{"metadata":{"version":"v2","owner <b>":"me \"&\""}}}`)
	s.put(t, "/services/web/b", `{"address":"::1","sslPort":443,"enabled":false}`)
	s.put(t, "/services/web/c", `{"address":"web.example.org","port":80}`)
	s.put(t, "/services/web/d", `{`)
	d := discovery.New([]catalog.Root{{Path: "/services"}})
	stale := false
	h := Handler(Config{Directory: d, Stale: func() bool { return stale }, Hosts: hosts.New(hosts.Config{
		Lookup: func(context.Context, string) ([]netip.Addr, error) {
			return []netip.Addr{netip.MustParseAddr("10.1.2.9")}, nil
		},
	})})
	if code, _ := ask(t, h, "GET", "/names/prometheus", ""); code != http.StatusServiceUnavailable {
		t.Errorf("code %d before the tree was read", code)
	}
	_, news := d.Next()
	d.Start(s)
	defer d.Close()
	<-news
	index, _ := d.Next()
	for _, tt := range []struct {
		method, url, body string
		code              int
		want              string
	}{
		{"GET", "/names", "", 200, fmt.Sprintf(`{"index":%d,"services":[{"name":"web","up":2,"all":3,"formats":["curator","json"],"problems":1}]}`, index)},
		{"GET", "/names?service=empty", "", 200, fmt.Sprintf(`{"index":%d,"name":"empty","instances":[]}`, index)},
		{"GET", "/names?service=nobody", "", 404, "no such service"},
		{"GET", "/names?index=x", "", 400, "index must be a number from an earlier response, and wait a duration such as 30s"},
		{"GET", "/names/prometheus?service=WEB,Web,WEB&tag=V2", "", 200, `[{"targets":["10.1.2.3:80"],"labels":{"__meta_gopherwood_id":"a","__meta_gopherwood_meta_owner__b":"me \"\u0026\"","__meta_gopherwood_meta_version":"v2","__meta_gopherwood_state":"up","__meta_gopherwood_tags":",v2,","service":"web"}}]`},
		{"GET", "/names/prometheus?service=nobody,empty", "", 200, `[]`},
		{"GET", "/names/traefik", "", 200, `{"http":{"services":{"web":{"loadBalancer":{"servers":[{"url":"http://10.1.2.3:80"},{"url":"http://web.example.org:80"}]}}}}}`},
		{"GET", "/names/traefik?service=v2.web,primary.web", "", 200, `{"http":{"services":{"v2_web":{"loadBalancer":{"servers":[{"url":"http://10.1.2.3:80"}]}}}}}`},
		{"GET", "/names/traefik?service=empty", "", 200, `{}`},
		{"POST", "/v3/discovery:endpoints", `{"resource_names":["web","nobody","web"],"node":{"id":"x"}}`, 200, fmt.Sprintf(`{"resources":[{"@type":"%[1]s","cluster_name":"web","endpoints":[{"lb_endpoints":[{"endpoint":{"address":{"socket_address":{"address":"10.1.2.3","port_value":80}}},"health_status":"HEALTHY","load_balancing_weight":1},{"endpoint":{"address":{"socket_address":{"address":"::1","port_value":443}}},"health_status":"DRAINING","load_balancing_weight":1},{"endpoint":{"address":{"socket_address":{"address":"10.1.2.9","port_value":80}}},"health_status":"HEALTHY","load_balancing_weight":1}]}]},{"@type":"%[1]s","cluster_name":"nobody","endpoints":[{"lb_endpoints":[]}]}],"type_url":"%[1]s","version_info":"VERSION"}`, endpointsType)},
		{"POST", "/v3/discovery:endpoints", `{"resource_names":["web","Web","wEb","weB","WEB"]}`, 400, "the service web is requested in more than 4 spellings; use that one"},
		{"POST", "/v3/discovery:endpoints", `[`, 400, "not an EDS v3 request in JSON"},
	} {
		code, got := ask(t, h, tt.method, tt.url, tt.body)
		if m := regexp.MustCompile(`"version_info":"([0-9a-f]+)"`).FindStringSubmatch(got); m != nil {
			got = strings.Replace(got, m[1], "VERSION", 1)
			again := strings.Replace(tt.body, "{", `{"version_info":"`+m[1]+`",`, 1)
			if code, _ := ask(t, h, tt.method, tt.url, again); code != http.StatusNotModified {
				t.Errorf("code %d for what is known already", code)
			}
		}
		if code != tt.code || got != tt.want {
			t.Errorf("%s %s: code %d\n got %s\nwant %s", tt.method, tt.url, code, got, tt.want)
		}
	}
	began := time.Now()
	if ask(t, h, "GET", fmt.Sprintf("/names?index=%d&wait=50ms", index), ""); time.Since(began) < 50*time.Millisecond {
		t.Error("it does not wait for news")
	}
	go func() {
		time.Sleep(20 * time.Millisecond)
		s.put(t, "/services/web/e", `{"address":"10.1.2.4","port":80}`)
		d.Changed("/services/web/e", false)
	}()
	if _, got := ask(t, h, "GET", fmt.Sprintf("/names?index=%d", index), ""); !strings.Contains(got, `"up":3`) {
		t.Errorf("the news are %s", got)
	}
	stale = true
	for url, method := range map[string]string{"/names": "GET", "/names/prometheus": "GET", "/names/traefik": "GET", "/v3/discovery:endpoints": "POST"} {
		if code, _ := ask(t, h, method, url, "{}"); code != http.StatusServiceUnavailable {
			t.Errorf("%s: code %d without a quorum", url, code)
		}
	}
}
