package systems

import (
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"gopherwood/e2e/internal/ensemble"
)

// Systems work on while ZooKeeper hands over, and gets it back: they have its addresses alone, and notice nothing.

func TestKafkaThereAndBack(t *testing.T) {
	thereAndBack(t, kafkaNodes, func(b *stage) system { return startKafka(b, b.servers.Connect()) })
}

func TestPatroniThereAndBack(t *testing.T) {
	thereAndBack(t, patroniNodes, func(b *stage) system { return startPatroni(b) })
}

// system is one that works at ZooKeeper.
type system interface{ finish() }

func thereAndBack(t *testing.T, nodes []string, start func(*stage) system) {
	need(t)
	theirs := ensemble.Start(t, ensemble.Options{Target: ensemble.ZooKeeper, Servers: 3, TickMs: 2000, Config: []string{
		"reconfigEnabled=true", "standaloneEnabled=false", "DigestAuthenticationProvider.superDigest=super:D/InIHSb7yEEbrWz8b9l71RjZJU=",
	}})
	ours := ensemble.Start(t, ensemble.Options{Servers: 3, TickMs: 2000, Config: []string{"follow=" + theirs.Connect()}})
	b := stageOn(t, theirs)
	s := start(b)
	before := b.bornAll(nodes)
	migrate(t, ours, "switch", "--zookeeper-auth", "digest:super:test")
	time.Sleep(calm)
	b.compareBorn(before)
	migrate(t, ours, "back")
	time.Sleep(calm)
	b.compareBorn(before)
	s.finish()
}

// migrate runs a step of the move.
func migrate(t *testing.T, ours *ensemble.Ensemble, args ...string) {
	t.Helper()
	binary, err := ensemble.Binary(ensemble.Gopherwood)
	if err != nil {
		t.Fatal(err)
	}
	var admins []string
	for _, s := range ours.Servers {
		admins = append(admins, s.Host+":"+strconv.Itoa(s.AdminPort))
	}
	args = append([]string{"migrate", args[0], "--admin", strings.Join(admins, ",")}, args[1:]...)
	began := time.Now()
	cmd := exec.Command(binary, args...)
	cmd.Dir = t.TempDir() // for the backup of a rollback
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("gopherwood %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	t.Logf("gopherwood %s, in %v\n%s", strings.Join(args, " "), time.Since(began), out)
}
