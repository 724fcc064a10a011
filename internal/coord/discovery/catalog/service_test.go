package catalog

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
)

func TestServices(t *testing.T) {
	at := func(host string) string { return `{"address":"` + host + `","port":1}` }
	pg := func(host, role string) string {
		return `{"conn_url":"postgres://` + host + `:1/x","state":"running","role":"` + role + `"}`
	}
	dubbo := func(host, more string) string {
		return "/dubbo/x/providers/" + url.QueryEscape("dubbo://"+host+":1/x?side=provider"+more)
	}
	for name, tt := range map[string]struct {
		nodes       map[string]string
		asked, want string
	}{
		"Kafka's controller is in a subtree of its own": {
			map[string]string{"/brokers/ids/1": `{"endpoints":["P://a:1"]}`, "/brokers/ids/2": `{"endpoints":["P://b:1"]}`, "/controller": `{"brokerid":2}`},
			"kafka", "a:1; b:1 controller",
		},
		"Patroni has taken the lock, but not promoted yet": {
			map[string]string{"/service/pg/leader": "b", "/service/pg/members/a": pg("a", "primary"), "/service/pg/members/b": pg("b", "replica")},
			"pg", "a:1 draining; b:1 leader",
		},
		"Patroni after a failover": {
			map[string]string{"/service/pg/leader": "b", "/service/pg/members/a": pg("a", "replica"), "/service/pg/members/b": pg("b", "master")},
			"PG.", "a:1 replica; b:1 primary,leader",
		},
		"Dubbo's weights": {
			map[string]string{dubbo("a", ""): "", dubbo("b", "&weight=200"): "", dubbo("c", "&weight=0"): ""},
			"x", "a:1 weight 100; b:1 weight 200; c:1 draining",
		},
		"only weights of 0":        {map[string]string{dubbo("c", "&weight=0"): ""}, "x", "c:1"},
		"the exact spelling wins":  {map[string]string{"/services/p_1/x": at("a"), "/services/p-1/x": at("b")}, "p-1", "b:1; conflict /services/p_1"},
		"also without instances":   {map[string]string{"/services/p_1/x": at("a"), "/services/p-1": ""}, "p-1", "conflict /services/p_1"},
		"and not under the other":  {map[string]string{"/services/p_1/x": at("a"), "/services/p-1/x": at("b")}, "p_1", "none"},
		"neither spelling is":      {map[string]string{"/services/订单-api/x": at("a"), "/services/用户-api/x": at("b")}, "api", "conflict /services/用户-api; conflict /services/订单-api"},
		"alone, any spelling does": {map[string]string{"/services/P_1/x": at("a")}, "p-1", "a:1"},
		"dots and paths":           {map[string]string{"/services/a.b/x": at("a"), "/services/b/a/x": at("b")}, "a.b", "conflict /services/a.b; conflict /services/b/a"},
	} {
		b := NewBook([]Root{{Path: "/services"}, {Path: "/dubbo"}, {Path: "/service"}, {Path: "/brokers"}, {Path: "/controller"}})
		for path, data := range tt.nodes {
			b.Put(path, []byte(data))
		}
		got := "none"
		if s := Lookup(b, tt.asked); s != nil {
			var all []string
			for i := range s.Instances {
				all = append(all, seen(&s.Instances[i]))
			}
			for _, p := range s.Problems {
				all = append(all, fmt.Sprint(map[bool]string{true: "conflict "}[p.Conflict], p.Path))
			}
			got = strings.Join(all, "; ")
		}
		if got != tt.want {
			t.Errorf("%s:\n got %s\nwant %s", name, got, tt.want)
		}
	}
}

func TestShadowing(t *testing.T) {
	b := NewBook([]Root{{Path: "/s"}})
	b.Put("/s/b/1", []byte(`{"address":"a","labels":["v2"]}`))
	for _, name := range []string{"v2.b", "v3.b", "primary.b", "primary.c"} {
		b.Put("/s/"+name+"/1", []byte(`{"address":"a"}`))
	}
	if got := fmt.Sprint(b.Shadowing(), b.Conflicts()); got != "[primary.b v2.b] 2" {
		t.Error(got)
	}
}
