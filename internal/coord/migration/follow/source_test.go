package follow

import "testing"

func TestIsHandedOver(t *testing.T) {
	const source = "server.1=zk1:2888:3888:participant\n"
	for config, want := range map[string]bool{
		source: false,
		"server.1=zk1:2888:3888:observer\nserver.253=new1:2888:3888:participant\n": true,
		"server.4=zk4:2888:3888:participant\n":                                     false,
	} {
		if got := isHandedOver(source, config, 1); got != want {
			t.Errorf("%q: %v", config, got)
		}
	}
}
