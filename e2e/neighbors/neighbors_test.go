package neighbors

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"testing"

	"gopherwood/e2e/internal/ensemble"
)

const (
	warmSeconds    = 8
	measureSeconds = 10
)

// quiet is the quiet team's program.
type quiet struct {
	in  io.Writer
	out io.Reader
}

// team returns the program of a team, which ends with b.
func team(b *testing.B, servers *ensemble.Ensemble, kind string) *exec.Cmd {
	cmd := exec.CommandContext(b.Context(), "java", "-XX:+UseSerialGC", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error",
		"-cp", "../../.cache/java/lib/*", "Team.java", servers.Connect(), kind)
	cmd.Stderr = os.Stderr
	b.Cleanup(func() { _ = cmd.Wait() })
	return cmd
}

func must(b *testing.B, err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

// measure reports the quiet team's p99 after it has warmed up.
func (q quiet) measure(b *testing.B) {
	var set, get float64
	for _, seconds := range []int{warmSeconds, measureSeconds} {
		_, err := fmt.Fprintln(q.in, seconds)
		must(b, err)
		_, err = fmt.Fscanln(q.out, &set, &get)
		must(b, err)
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(set/1000, "set-p99-ms")
	b.ReportMetric(get/1000, "get-p99-ms")
}

func run(b *testing.B, target ensemble.Target, limits ...string) {
	servers := ensemble.Start(b, ensemble.Options{
		Target: target, Servers: 3, TickMs: 2000, Config: []string{"maxClientCnxns=0"},
	})
	cmd := team(b, servers, "quiet")
	in, err := cmd.StdinPipe()
	must(b, err)
	out, err := cmd.StdoutPipe()
	must(b, err)
	must(b, cmd.Start())
	q := quiet{in, out}
	q.measure(b)
	if limits != nil {
		program, err := ensemble.Binary(target)
		must(b, err)
		args := append([]string{"quota", "set", "/loud", "--server", servers.Connect()}, limits...)
		must(b, exec.CommandContext(b.Context(), program, args...).Run())
	}
	b.Run("idle", q.measure)
	for _, kind := range []string{"writes", "reads", "watches", "sessions"} {
		b.Run(kind, func(b *testing.B) {
			must(b, team(b, servers, kind).Start())
			q.measure(b)
		})
	}
	b.Run("idle-again", q.measure)
}

func BenchmarkNeighbors(b *testing.B) {
	b.Run("limited", func(b *testing.B) {
		run(b, ensemble.Gopherwood, "--request-rate=100", "--byte-rate=2MB", "--watches=1000", "--ephemerals=100")
	})
	b.Run("unlimited", func(b *testing.B) { run(b, ensemble.Gopherwood) })
	b.Run("zookeeper", func(b *testing.B) { run(b, ensemble.ZooKeeper) })
}
