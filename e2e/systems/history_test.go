package systems

import (
	"maps"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"gopherwood/e2e/internal/ensemble"
	"gopherwood/internal/platform/cliutil"
)

// gopherwood is a shell command for the stage's servers.
func (b *stage) gopherwood(args ...string) *exec.Cmd {
	b.Helper()
	binary, err := ensemble.Binary(ensemble.Gopherwood)
	if err != nil {
		b.Fatal(err)
	}
	return exec.Command(binary, append(args, "--server", b.servers.Connect())...)
}

func (b *stage) shell(args ...string) string {
	b.Helper()
	out, err := b.gopherwood(args...).CombinedOutput()
	if err != nil {
		b.Fatalf("%s: %v\n%s", args, err, out)
	}
	return string(out)
}

// subtree returns the data of a node and its descendants.
func (b *stage) subtree(path string) map[string]string {
	all := map[string]string{path: b.get(path)}
	for _, name := range b.children(path) {
		maps.Copy(all, b.subtree(path+"/"+name))
	}
	return all
}

// TestKafkaUndo deletes the metadata of all topics under load, and undoes that while the servers' leader is killed. Kafka
// then has to survive the death of its controller, whose successor reads that metadata.
func TestKafkaUndo(t *testing.T) {
	const topics = "/kafka/brokers/topics"
	b := newStage(t)
	if b.servers.Target == ensemble.ZooKeeper {
		t.Skip("ZooKeeper has no history")
	}
	k := startKafka(b, b.servers.Connect())
	before, sessions := b.subtree(topics), b.bornAll(kafkaNodes)
	b.shell("deleteall", topics)

	listing := b.shell("history", topics+"/load")
	t.Log(listing)
	_, command, _ := strings.Cut(listing, "\n  gopherwood ")
	command, _, _ = strings.Cut(command, " --server")
	leader, err := b.servers.Leader()
	if err != nil {
		t.Fatal(err)
	}
	undo := b.run("undo", b.gopherwood(strings.Fields(command)...))
	for !strings.Contains(string(undo.output()), "Plan to") {
		select {
		case <-undo.ended:
			t.Fatalf("%s", undo.output())
		case <-time.After(time.Millisecond):
		}
	}
	leader.Kill()
	if err := b.servers.StartAll(); err != nil { // the first undo needs all servers
		t.Fatal(err)
	}
	<-undo.ended
	t.Logf("%s", undo.output())
	switch code := undo.cmd.ProcessState.ExitCode(); code {
	case cliutil.ExitOK:
	case cliutil.ExitRefused: // the restart took too long
		t.Log(b.shell(strings.Fields(command)...))
	default:
		t.Fatalf("the undo has ended with code %d", code)
	}
	b.until("all topic nodes are back", func() bool {
		return slices.Equal(slices.Sorted(maps.Keys(before)), slices.Sorted(maps.Keys(b.subtree(topics))))
	})
	time.Sleep(calm)
	b.compareBorn(sessions)
	k.finish()
}
