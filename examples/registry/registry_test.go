package registry_test

import (
	"errors"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"gopherwood/examples/registry"
	"gopherwood/replica"
	"gopherwood/replica/replicatest"
	"gopherwood/replica/service"
)

func TestPartition(t *testing.T) {
	c := replicatest.NewCluster(t, 3, func(config replica.Config, listen string) (*service.Service, error) {
		return service.Start(config, registry.Registry, service.Options{Listen: listen})
	})
	leader := c.Leader()
	client, err := service.NewClient(service.ClientConfig{Members: []string{c.Addr(leader)}})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	lease, err := service.Grant(t.Context(), client, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	c.Isolate(leader) // from the other members; the client still reaches it
	token, err := registry.Claim.Do(t.Context(), client, registry.Entry{Key: "k", Value: "v", Lease: lease.ID})
	if err != nil {
		t.Fatal(err)
	}
	c.Heal()
	entries, err := registry.List.Read(t.Context(), c.Member(leader), struct{}{})
	if err != nil || entries["k"].Token != token {
		t.Fatalf("the former leader has %v, %v", entries, err)
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func TestKeyEndsWithItsLease(t *testing.T) {
	ctx := t.Context()
	s := replicatest.NewCluster(t, 1, func(config replica.Config, _ string) (*service.Service, error) {
		return service.Start(config, registry.Registry, service.Options{})
	}).Member(1)
	first, second := must(service.Grant(ctx, s, time.Hour)), must(service.Grant(ctx, s, time.Hour))
	defer second.Abandon()
	must(registry.Claim.Do(ctx, s, registry.Entry{Key: "k", Value: "first", Lease: first.ID}))
	next := registry.Entry{Key: "k", Value: "second", Lease: second.ID}
	if _, err := registry.Claim.Do(ctx, s, next); !errors.Is(err, registry.ErrTaken) {
		t.Fatalf("while the key has a holder: %v", err)
	}
	if err := first.Revoke(ctx); err != nil {
		t.Fatal(err)
	}
	must(registry.Claim.Do(ctx, s, next))
	var values []string
	for change, err := range registry.Registry.Watch(ctx, s, "") {
		values = append(values, must(change, err).Event.Value)
		if change.Event.Value == next.Value {
			break
		}
	}
	if got := strings.Join(values, ","); got != "first,,second" {
		t.Errorf("the feed has the values %q", got)
	}
}

// The Options for other machines go beyond the example.
func TestGuideQuotesTheSource(t *testing.T) {
	words := func(text string) string { return strings.Join(strings.Fields(text), " ") }
	var source string
	for _, name := range []string{"registry.go", "cmd/registry/main.go", "registry_test.go"} {
		source += words(string(must(os.ReadFile(name))))
	}
	guide := string(must(os.ReadFile("../../docs/replica/service.md")))
	blocks := regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(guide, -1)
	for _, block := range blocks {
		if code := block[1]; !strings.Contains(source, words(code)) && !strings.HasPrefix(code, "service.Options{") {
			t.Errorf("this is not in the example:\n%s", code)
		}
	}
	if len(blocks) == 0 {
		t.Error("the guide has no code")
	}
}
