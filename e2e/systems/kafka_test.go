package systems

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"gopherwood/e2e/internal/ensemble"
)

// kafka is three brokers, which register themselves, elect a controller and keep topics in ZooKeeper.
type kafka struct {
	b       *stage
	brokers map[string]*program
	load    *program
}

// kafkaNodes have to outlive the servers that they are on.
var kafkaNodes = []string{"/kafka/controller", "/kafka/brokers/ids/1", "/kafka/brokers/ids/2", "/kafka/brokers/ids/3"}

func startKafka(b *stage, servers string) *kafka {
	k := &kafka{b: b, brokers: map[string]*program{}}
	var addrs []string
	connection := "zookeeper.session.timeout.ms=6000"
	if b.keys != nil {
		connection = fmt.Sprintf(`zookeeper.ssl.client.enable=true
zookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty
zookeeper.ssl.keystore.location=%s
zookeeper.ssl.truststore.location=%s`, b.keys.own, b.keys.ca)
	}
	for _, id := range []string{"1", "2", "3"} {
		addr, _ := freeAddr(b.T)
		addrs = append(addrs, addr)
		config := b.write(id+".properties", strings.Join([]string{
			"broker.id=" + id, "listeners=PLAINTEXT://" + addr, "log.dirs=" + b.dir + "/" + id,
			"zookeeper.connect=" + servers + "/kafka", connection,
			"min.insync.replicas=2",
		}, "\n"))
		k.brokers[id] = b.run("broker"+id, b.java("kafka", "kafka.Kafka", config))
	}
	b.until("three brokers and a controller", func() bool { return len(b.children("/kafka/brokers/ids")) == 3 && k.controller() != "" })
	b.until("the brokers' ports", func() bool { return !slices.ContainsFunc(addrs, isClosed) })
	k.load = b.load(b.java("kafka", "Load", strings.Join(addrs, ",")))
	return k
}

func isClosed(addr string) bool {
	conn, err := net.DialTimeout("tcp", addr, time.Second)
	return err != nil || conn.Close() != nil
}

func (k *kafka) controller() (id string) {
	_, rest, _ := strings.Cut(k.b.get("/kafka/controller"), `"brokerid":`)
	id, _, _ = strings.Cut(rest, ",")
	return id
}

// finish has the controller die, and looks whether all that was acknowledged is there.
func (k *kafka) finish() {
	first := k.controller()
	k.brokers[first].kill()
	k.b.until("another controller", func() bool { return k.controller() != "" && k.controller() != first })
	k.load.finish()
}

func TestKafka(t *testing.T) {
	b := newStage(t)
	k := startKafka(b, b.servers.Connect())
	b.disturb(kafkaNodes...)
	k.finish()
}

// TestKafkaMoves has Kafka work on while its ZooKeeper is followed and then taken over from.
func TestKafkaMoves(t *testing.T) {
	need(t)
	theirs := ensemble.Start(t, ensemble.Options{Target: ensemble.ZooKeeper, Servers: 3, TickMs: 2000})
	ours := ensemble.Start(t, ensemble.Options{Servers: 3, TickMs: 2000, Config: []string{"follow=" + theirs.Connect()}})
	b := stageOn(t, ours)
	k := startKafka(b, theirs.Connect()+","+ours.Connect())
	before := b.bornAll(kafkaNodes)

	binary, err := ensemble.Binary(ensemble.Gopherwood)
	if err != nil {
		t.Fatal(err)
	}
	var admins []string
	for _, s := range ours.Servers {
		admins = append(admins, s.Host+":"+strconv.Itoa(s.AdminPort))
	}
	taken := exec.Command(binary, "migrate", "switch", "--by-stopping", "--admin", strings.Join(admins, ","))
	out, err := taken.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	taken.Stderr = taken.Stdout
	if err := taken.Start(); err != nil {
		t.Fatal(err)
	}
	said := bufio.NewReader(out)
	for line := ""; !strings.HasPrefix(line, "stop ZooKeeper's server"); {
		if line, err = said.ReadString('\n'); err != nil {
			t.Fatalf("it does not say whom to stop: %v", err)
		}
	}
	leader, err := theirs.Leader()
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range theirs.Servers {
		if s != leader {
			s.Kill()
		}
	}
	rest, err := io.ReadAll(said)
	if err = errors.Join(err, taken.Wait()); err != nil {
		t.Fatalf("%v\n%s", err, rest)
	}
	leader.Kill()
	t.Logf("%s", rest)
	time.Sleep(calm)
	b.compareBorn(before)
	k.finish()
}
