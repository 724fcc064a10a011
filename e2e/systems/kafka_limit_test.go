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
			b.Error(err)
			return 0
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

// startupRate starts Kafka, and returns the most requests that it sends to one server in a second.
func startupRate(t *testing.T) int {
	b := limitKafka(t, 1_000_000)
	started, peak := make(chan struct{}), make(chan int, 1)
	go func() {
		most, last := 0, 0
		for tick := time.Tick(time.Second); ; {
			select {
			case <-tick:
				now := b.highest("quota_spent_total")
				most, last = max(most, now-last), now
			case <-started:
				peak <- most
				return
			}
		}
	}()
	func() {
		defer close(started)
		startKafka(b, b.servers.Connect())
	}()
	return <-peak
}

func TestKafkaLimited(t *testing.T) {
	var rate int
	need(t)
	t.Run("measure", func(t *testing.T) { rate = startupRate(t) })
	t.Logf("Kafka starts with up to %d requests a second", rate)
	b := limitKafka(t, rate/10)
	k := startKafka(b, b.servers.Connect())
	t.Logf("%d requests were delayed, at %d a second", b.highest("quota_throttled_total"), b.highest("quota_limit"))
	if b.highest("quota_throttled_total") == 0 {
		t.Error("no request was delayed")
	}
	b.disturb(kafkaNodes...)
	k.finish()
}
