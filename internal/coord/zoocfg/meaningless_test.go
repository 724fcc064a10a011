package zoocfg

import (
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
)

func TestListedKeysAreZooKeepers(t *testing.T) {
	text, err := os.ReadFile("testdata/zookeeper-3.9.5.keys")
	if err != nil {
		t.Fatal(err)
	}
	for name, keys := range map[string][]string{
		"meaningless": slices.Collect(maps.Keys(meaningless)),
		"fileKeys":    slices.Collect(maps.Keys(fileKeys)),
	} {
		for _, key := range keys {
			if !strings.Contains(string(text), "\n"+key+" ") {
				t.Errorf("%s is in %s, but it is no key of ZooKeeper", key, name)
			}
		}
	}
}

func TestUnsupportedKeysWarn(t *testing.T) {
	for _, key := range []string{"db.autocreate", "multiAddress.enabled", "observerMasterPort", "oraclePath",
		"znode.container.maxNeverUsedIntervalMs"} {
		if why, warns := Why(key); !warns {
			t.Error(why)
		}
	}
}
