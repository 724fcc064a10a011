package zoocfg

import (
	"strings"
	"testing"
)

// TestEveryKeyIsDescribed: the reference has each key that the parser reads exactly once, and no other.
func TestEveryKeyIsDescribed(t *testing.T) {
	docs := append(RefusedKeys(), IgnoredKeys()...)
	for _, s := range SupportedKeys() {
		docs = append(docs, s.Keys...)
	}
	described := map[string]int{}
	for _, d := range docs {
		for key := range strings.FieldsSeq(d.Keys) {
			described[key]++
			if !strings.HasSuffix(key, ".N") && !(&Config{}).knows(key) {
				t.Errorf("%s is described, but unknown", key)
			}
		}
	}
	for _, table := range []map[string]setter{keys, securityKeys, secureKeys} {
		for key := range table {
			if described[key] != 1 {
				t.Errorf("%s is described %d times in describe.go", key, described[key])
			}
		}
	}
}
