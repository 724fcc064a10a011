package catalog

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// seen is an instance in one line.
func seen(i *Instance) string {
	if i.Path == "" {
		return "nowhere"
	}
	text := i.Endpoint()
	if len(i.Tags) > 0 {
		text += " " + strings.Join(i.Tags, ",")
	}
	if i.Weight != 0 {
		text += fmt.Sprint(" weight ", i.Weight)
	}
	if i.State != Up {
		text += " " + i.State.String()
	}
	return text
}

func TestRead(t *testing.T) {
	const curator = `{"name":"billing","id":"b-7","address":"10.1.2.3","port":8080,"sslPort":%s,"payload":%s,"registrationTimeUTC":1767225600000,"serviceType":"DYNAMIC","uriSpec":null}`
	spring := func(meta string) string {
		return fmt.Sprintf(curator, "null", `{"@class":"org.springframework.cloud.zookeeper.discovery.ZookeeperInstance","id":"x","name":"billing","metadata":{`+meta+`}}`)
	}
	for _, tt := range []struct{ root, path, data, want string }{
		{"/services", "/services/billing/b-7", fmt.Sprintf(curator, "null", "null"), "billing: 10.1.2.3:8080"},
		{"/services", "/services/billing/b-7", fmt.Sprintf(curator, "8443", `"text"`), "billing: 10.1.2.3:8443"},
		{"/services", "/services/billing/b-7", strings.Replace(fmt.Sprintf(curator, "null", "null"), "{", `{"enabled":false,"unknown":[1],`, 1), "billing: 10.1.2.3:8080 draining"},
		{"/services", "/services/billing/b-7", spring(`"instance_status":"UP","version":"v2.1","tags":"eu, Blue"`), "billing: 10.1.2.3:8080 v2-1,eu,blue"},
		{"/services", "/services/billing/b-7", spring(`"instance_status":"OUT_OF_SERVICE"`), "billing: 10.1.2.3:8080 draining"},
		{"/services", "/services/billing/b-7", spring(`"instance_status":"STARTING"`), "billing: 10.1.2.3:8080 down"},
		{"/services", "/services/billing/b-7", strings.Replace(fmt.Sprintf(curator, "null", "null"), "{", `{"labels":["v2","eu"],`, 1), "billing: 10.1.2.3:8080 v2,eu"},
		{"/services", "/services/prod/Billing_API/b-7", fmt.Sprintf(curator, "null", "null"), "billing-api.prod: 10.1.2.3:8080"},
		{"/", "/services/billing/b-7", fmt.Sprintf(curator, "null", "null"), "billing.services: 10.1.2.3:8080"},
		{"/dubbo", "/dubbo/org.acme.Billing/providers/dubbo%3A%2F%2F10.1.2.3%3A20880%2Forg.acme.Billing%3Fversion%3D1.0%26weight%3D200%26disabled%3Dtrue", "", "org.acme.billing: 10.1.2.3:20880 1-0 weight 200 draining"},
		{"/dubbo", "/dubbo/org.acme.Billing/consumers/consumer%3A%2F%2F10.1.2.3%2Forg.acme.Billing", "", ""},
		{"/aurora", "/aurora/www/prod/web/member_0000000003", `{"serviceEndpoint":{"host":"10.1.2.3","port":8080},"additionalEndpoints":{"admin":{"host":"10.1.2.3","port":9990}},"status":"ALIVE","shard":3}`, "web.prod.www: 10.1.2.3:8080"},
		{"/aurora", "/aurora/web/member_0000000003", `{"serviceEndpoint":{"host":"h","port":80},"status":"STARTING"}`, "web: h:80 down"},
		{"/nerve", "/nerve/billing/services/i-0a1b_0000000001", `{"host":"10.1.2.3","port":8080,"name":"i-0a1b","weight":3}`, "billing: 10.1.2.3:8080 weight 3"},
		{"/nerve", "/nerve/billing/services/i_0000000001", `{"host":"10.1.2.3","port":"8080","labels":{"az":"eu-1a","n":[1]}}`, "billing: 10.1.2.3:8080 eu-1a"},
		{"/services", "/services/billing/b-7", spring(`"instance_status":"OUT_OF_SERVICE","n":1`), "billing: 10.1.2.3:8080 draining"},
		{"/live_nodes", "/live_nodes/solr_1:8983_solr", "", "solr: solr_1:8983"},
		{"/live_nodes", "/live_nodes/[::1]:8983_solr", "", "solr: [::1]:8983"},
		{"/brokers", "/brokers/ids/3", `{"jmx_port":-1,"host":"k3","port":9092,"version":1}`, "kafka: k3:9092"},
		{"/service", "/service/pg1/members/a", `{"conn_url":"postgres://10.1.2.3:5432/postgres","api_url":"http://10.1.2.3:8008/patroni","state":"running","role":"replica","timeline":3,"tags":{}}`, "pg1: 10.1.2.3:5432"},
		{"/service", "/service/pg1/leader", "a", "pg1 is led by a"},
		{"/service", "/service/pg1/config", `{"ttl":30}`, ""},
		{"/brokers", "/brokers/ids/1", `{"version":5,"host":"k1","port":9092,"jmx_port":-1,"timestamp":"1","endpoints":["PLAINTEXT://k1:9092"],"rack":"a","features":{}}`, "kafka: k1:9092 a"},
		{"/brokers", "/brokers/ids/2", `{"host":null,"port":-1,"endpoints":["SSL://k2:9093"]}`, "kafka: k2:9093"},
		{"/controller", "/controller", `{"version":1,"brokerid":2,"timestamp":"1"}`, "kafka is led by 2"},
		{"/kafka", "/kafka/controller", `{"version":1,"brokerid":1,"timestamp":"1"}`, "kafka is led by 1"},
		{"/live_nodes", "/live_nodes/10.1.2.3:8983_solr", "", "solr: 10.1.2.3:8983"},
		{"/hbase", "/hbase/rs/rs1.acme.test,16020,1767225600000", "PBUF", "hbase: rs1.acme.test:16020 regionserver"},
		{"/hbase", "/hbase/backup-masters/m2,16000,1", "PBUF", "hbase: m2:16000 backup-master"},
		{"/zookeeper-seed", "/zookeeper-seed/billing", `[{"host":"10.1.2.3","port":8080},{"host":"::1","port":81}]`, "billing: 10.1.2.3:8080; [::1]:81"},
		{"/elections", "/elections/scheduler/_c_1-latch-0000000004", "10.1.2.3:7000", "scheduler: 10.1.2.3:7000"},
		{"/elections", "/elections/scheduler/_c_1-latch-0000000004", "who knows?", ""},
		{"/services", "/services/billing", "", ""},
		{"/services", "/services/billing/x", "{not JSON", "billing: it is not valid JSON: invalid character 'n' looking for beginning of object key string"},
		{"/services", "/services/billing/x", `{"address":"no host!","port":1}`, "billing: its address is missing or invalid"},
		{"/services", "/services/billing/x", `{"address":"a","port":"1"}`, "billing: it is not a valid curator record: json: cannot unmarshal string into Go struct field curatorInstance.port of type int"},
		{"/services", "/services/billing/x", `{"address":"a","port":-1}`, "billing: a:0"},
		{"/services", "/services/billing/x", `{"address":"fe80::1%eth0","port":1}`, "billing: its address is missing or invalid"},
		{"/services", "/services/billing/x", `{"address":"` + strings.Repeat("a", MaxRecordBytes) + `"}`, "billing: it exceeds the record size limit of 65536 bytes"},
		{"/services", "/services/" + strings.Repeat("x", 64) + "/x", `{"address":"a"}`, "/services/" + strings.Repeat("x", 64) + "/x: its path is not a valid DNS name: an element is too long, or contains no letter or digit"},
	} {
		r, ok := Read(tt.root, tt.path, []byte(tt.data))
		got := ""
		if ok {
			var all []string
			for i := range r.Instances {
				all = append(all, seen(&r.Instances[i]))
			}
			got = r.Service + ": " + strings.Join(all, "; ") + r.Problem
		}
		if r.Leader != "" {
			got = r.Service + " is led by " + r.Leader
		}
		if got != tt.want {
			t.Errorf("%s %.80s:\n got %s\nwant %s", tt.path, tt.data, got, tt.want)
		}
	}
}

func TestBook(t *testing.T) {
	b := NewBook([]Root{{Path: "/service"}, {Path: "/services"}, {Path: "/services/old", Label: "old"}})
	b.Put("/services/pg1/1", []byte(`{"address":"1.1.1.1","port":1}`)) // an application with its database's name
	member := func(name string) string { return `{"conn_url":"postgres://` + name + `:5432/x","state":"running"}` }
	b.Put("/service", nil)
	b.Put("/service/pg1", nil)
	b.Put("/service/pg1/members/a", []byte(member("a")))
	b.Put("/service/pg1/members/b", []byte(member("b")))
	b.Put("/service/pg1/members/c", []byte("{"))
	b.Put("/service/pg1/leader", []byte("a"))
	b.Put("/services/prod/web", nil)
	b.Put("/services/old/web/1", []byte(`{"address":"1.1.1.1","port":1}`))
	b.Put("/elsewhere/web/1", []byte(`{"address":"1.1.1.1","port":1}`))
	show := func(name string) string {
		s := b.Service(name)
		if s == nil {
			return "none"
		}
		text := fmt.Sprint(len(s.Problems), " problems")
		for i := range s.Instances {
			text += "; " + seen(&s.Instances[i])
		}
		return text
	}
	if got := show("pg1"); got != "2 problems; a:5432 primary,leader; b:5432 replica" {
		t.Error(got)
	}
	b.Put("/service/pg1/leader", []byte("b"))
	if got := show("pg1"); got != "2 problems; a:5432 replica; b:5432 primary,leader" {
		t.Error("after a fail-over: ", got)
	}
	if got := show("web.old"); got != "0 problems; 1.1.1.1:1" {
		t.Error(got)
	}
	for name, want := range map[string]bool{"pg1": true, "web.prod": true, "prod": true, "old": true, "web": false, "web.old": true, "elsewhere": false} {
		if b.Known(name) != want {
			t.Errorf("%s is known: %v", name, !want)
		}
	}
	if b.Service("web.prod") != nil {
		t.Error("a service without instances has some")
	}
	for path := range b.nodes {
		b.Drop(path)
	}
	if len(b.known)+len(b.records)+len(b.services)+len(b.nodes)+len(b.places)+len(b.sources) != 0 {
		t.Errorf("left over: %v", b)
	}
}

// TestBookForgets: whatever nodes say, and in whatever order they come and go, a book has what a new one has of the same nodes.
func TestBookForgets(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		roots := []Root{{Path: "/s"}, {Path: "/s/l", Label: "l"}}
		b, nodes := NewBook(roots), map[string]string{}
		path := rapid.SampledFrom([]string{"/s", "/s/a", "/s/a/1", "/s/a/2", "/s/A/3", "/s/A", "/s/l/a/1", "/s/l", "/s/a/leader", "/s/a/members/x", "/s/a/x-lock-0000000001", "/s/a/x-lock-0000000002"})
		data := rapid.SampledFrom([]string{"", "x", "h:1", "{", `{"address":"h"}`, `{"conn_url":"p://h:1","state":"running"}`, `[{"host":"h"}]`})
		for range rapid.IntRange(1, 30).Draw(t, "steps") {
			p := path.Draw(t, "path")
			if rapid.Bool().Draw(t, "goes") {
				b.Drop(p)
				delete(nodes, p)
			} else {
				nodes[p] = data.Draw(t, "data")
				b.Put(p, []byte(nodes[p]))
			}
			for _, name := range b.Names() {
				b.Service(name)
			}
		}
		fresh := NewBook(roots)
		for p, d := range nodes {
			fresh.Put(p, []byte(d))
		}
		if got, want := fmt.Sprint(b.Names(), b.known, b.places), fmt.Sprint(fresh.Names(), fresh.known, fresh.places); got != want {
			t.Fatalf("%s, want %s", got, want)
		}
		for _, name := range b.Names() {
			if got, want := fmt.Sprintf("%+v", b.Service(name)), fmt.Sprintf("%+v", fresh.Service(name)); got != want {
				t.Fatalf("%s, want %s", got, want)
			}
		}
	})
}
