package recent

import "testing"

func TestKeysInUseAreKept(t *testing.T) {
	const limit, keys = 4, 100
	m := Map[int, int]{Limit: limit}
	for key := range keys {
		m.Set(key, -key)
		if _, found := m.Get(0); !found {
			t.Fatalf("a key in use is evicted by key %d", key)
		}
		if n := len(m.now) + len(m.old); n > 2*limit {
			t.Fatalf("%d entries, want at most %d", n, 2*limit)
		}
	}
	if v, found := m.Get(keys - 2); !found || v != 2-keys {
		t.Errorf("a recent key has %d, %v", v, found)
	}
	if _, found := m.Get(1); found {
		t.Error("an unused key is kept")
	}
}

func TestOlderValuesDoNotReturn(t *testing.T) {
	m := Map[string, int]{Limit: 2}
	m.Delete("key") // from an empty map
	m.Set("key", 1)
	m.Set("other", 1)
	m.Set("key", 2) // both generations have it
	if v, _ := m.Get("key"); v != 2 {
		t.Errorf("a replaced key has %d", v)
	}
	m.Delete("key")
	if v, found := m.Get("key"); found {
		t.Errorf("a deleted key has %d", v)
	}
}
