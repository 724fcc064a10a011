package systems

import (
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"gopherwood/e2e/internal/ensemble"
)

// limitKafka returns a stage whose /kafka has a limit on requests per second.
func limitKafka(t *testing.T, rate int) *stage {
	need(t)
	b := stageOn(t, ensemble.Start(t, ensemble.Options{Servers: 3, TickMs: 2000}))
	program, err := ensemble.Binary(ensemble.Gopherwood)
	if err == nil {
		_, err = b.client.Create("/kafka", nil, 0, zk.WorldACL(zk.PermAll))
	}
	if err == nil {
		err = exec.CommandContext(t.Context(), program, "quota", "set", "/kafka", "--server", b.servers.Connect(),
			fmt.Sprint("--request-rate=", rate)).Run()
	}
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// highest returns the largest value that any server has for a metric.
func (b *stage) highest(metric string) (value int) {
	for _, s := range b.servers.Servers {
		reply, err := http.Get(s.AdminURL() + "/metrics")
		if err != nil {
			b.Fatal(err)
		}
		text, _ := io.ReadAll(reply.Body)
		_ = reply.Body.Close()
		if m := regexp.MustCompile(`(?m)^` + metric + `\{.*\} (\d+)$`).FindSubmatch(text); m != nil {
			n, _ := strconv.Atoi(string(m[1]))
			value = max(value, n)
		}
	}
	return value
}

// TestKafkaLimited gives Kafka a tenth of the rate that its busiest server sees from the first broker's first write
// until a topic takes messages.
func TestKafkaLimited(t *testing.T) {
	var rate float64
	t.Run("measure", func(t *testing.T) {
		b := limitKafka(t, 1_000_000)
		startKafka(b, b.servers.Connect())
		_, first, err := b.client.Exists("/kafka/consumers")
		if err != nil {
			t.Fatal(err)
		}
		requests, seconds := b.highest("quota_spent_total"), time.Since(time.UnixMilli(first.Ctime)).Seconds()
		rate = float64(requests) / seconds
		t.Logf("%d requests in %.1f s", requests, seconds)
	})
	b := limitKafka(t, max(1, int(rate/10)))
	k := startKafka(b, b.servers.Connect())
	t.Logf("%d requests were delayed, at %d a second", b.highest("quota_throttled_total"), b.highest("quota_limit"))
	if b.highest("quota_throttled_total") == 0 {
		t.Error("no request was delayed")
	}
	b.disturb(kafkaNodes...)
	k.finish()
}
