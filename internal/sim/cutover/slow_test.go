package cutover

import (
	"flag"
	"fmt"
	"testing"
	"time"

	"gopherwood/internal/platform/test/testenv"
	"gopherwood/internal/sim/bubble"
)

var allSlow = flag.Bool("cutover.slow", false, "run every slowness on all servers and on the leader, before and after a switch")

func TestSlowness(t *testing.T) {
	if !*allSlow {
		scenario(t, zooKeeper39, func(op *operator) {
			op.endure(slowCase{Slowness: bubble.Slowness{Stall: 13 * time.Second}, hosts: op.news})
		})
		return
	}
	for _, s := range bubble.Slownesses {
		for _, now := range []phase{phaseFollowing, phaseLeading} {
			for _, scope := range []string{"all servers", "the leader"} {
				t.Run(fmt.Sprintf("%v on %s, %s", s, scope, now), func(t *testing.T) {
					scenario(t, zooKeeper39, func(op *operator) {
						if now == phaseLeading {
							op.succeed(switchByReconfig)
						}
						c := slowCase{Slowness: s, hosts: op.news}
						if scope == "the leader" {
							c.hosts = []*newHost{op.newLeader()}
						}
						op.endure(c)
					})
				})
			}
		}
	}
}

// In a seed a command may fail. With these a cutover must not.
func TestSwitchUnderSlowness(t *testing.T) {
	testenv.Long(t)
	for _, s := range []bubble.Slowness{{Sync: 500 * time.Millisecond}, {RoundTrip: time.Second}} {
		t.Run(s.String(), func(t *testing.T) {
			scenario(t, zooKeeper39, func(op *operator) {
				op.endure(slowCase{s, op.news, func(op *operator) {
					_, err := op.invoke(switchByReconfig, plan{}, false)
					op.Must(err, "switch")
				}})
			})
		})
	}
}
