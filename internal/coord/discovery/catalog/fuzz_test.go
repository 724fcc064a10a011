package catalog

import (
	"strings"
	"testing"
)

// FuzzRead: whatever a node says, what comes of it can be in DNS and is bounded.
func FuzzRead(f *testing.F) {
	for _, seed := range [][2]string{
		{"/s/billing/1", `{"address":"10.1.2.3","port":80,"payload":{"metadata":{"version":"v2"}}}`},
		{"/s/web/member_1", `{"serviceEndpoint":{"host":"h","port":1},"additionalEndpoints":{"a":{"port":2}},"status":"ALIVE"}`},
		{"/s/i/providers/dubbo%3A%2F%2F10.1.2.3%3A20880%2Fi%3Fversion%3D1.0", ""},
		{"/s/list", `[{"host":"::1","port":80}]`},
		{"/s/e/x-lock-0000000001", "h:1"},
		{"/s/pg/members/a", `{"conn_url":"postgres://h:1/x","state":"running","tags":{"noloadbalance":true}}`},
		{"/s/brokers/ids/1", `{"endpoints":["SSL://h:1"],"host":null}`},
	} {
		f.Add(seed[0], []byte(seed[1]))
	}
	f.Fuzz(func(t *testing.T, path string, data []byte) {
		r, ok := Read("/s", path, data)
		if !ok {
			return
		}
		if r.Problem == "" && (r.Service == "" || len(r.Service) > maxNameBytes || strings.ToLower(r.Service) != r.Service) {
			t.Errorf("a service called %q", r.Service)
		}
		if len(r.Instances) > maxInstances || r.Problem != "" && len(r.Instances) > 0 {
			t.Errorf("%d instances, %q", len(r.Instances), r.Problem)
		}
		for i := range r.Instances {
			in := &r.Instances[i]
			if !isHost(in.Host) || len(in.Tags) > maxTags {
				t.Errorf("%+v", in)
			}
			for _, tag := range in.Tags {
				if Label(tag) != tag {
					t.Errorf("a tag %q", tag)
				}
			}
		}
	})
}
