package kv_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"gopherwood/internal/ark/common/database/databasetest"
	"gopherwood/internal/ark/common/kv"
)

// modeled is a store and the records that it should have.
type modeled struct {
	*kv.Store
	want map[string]string
}

func randomKey(r *rand.Rand) string { return fmt.Sprint(r.IntN(60)) }

// check compares one lookup, and one scan that may stop early.
func (m modeled) check(r *rand.Rand) error {
	key := randomKey(r)
	value, found := m.Get([]byte(key))
	if want, ok := m.want[key]; found != ok || string(value) != want {
		return fmt.Errorf("%s is %q, %v; want %q, %v", key, value, found, want, ok)
	}
	other := randomKey(r)
	from, to, limit := min(key, other), max(key, other), 1+r.IntN(40)
	var got, want []string
	for key, value := range m.Scan(kv.Range{From: []byte(from), To: []byte(to)}) {
		if got = append(got, fmt.Sprintf("%s=%s", key, value)); len(got) == limit {
			break
		}
	}
	for _, key := range slices.Sorted(maps.Keys(m.want)) {
		if key >= from && key < to && len(want) < limit {
			want = append(want, key+"="+m.want[key])
		}
	}
	if !slices.Equal(got, want) {
		return fmt.Errorf("from %s to %s it has %v, want %v", from, to, got, want)
	}
	return nil
}

func TestStoreModel(t *testing.T) {
	for seed := range uint64(3) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			r, db := rand.New(rand.NewPCG(seed, 0)), databasetest.Open(t)
			s, spilled := modeled{kv.NewStore(db), map[string]string{}}, map[string]string{}
			view := modeled{s.View(), nil}
			defer func() { s.Close(); view.Close() }()
			for step := range 1200 {
				key, value := randomKey(r), fmt.Sprint(step)[r.IntN(2):]
				_, exists := s.want[key]
				switch op := r.IntN(200); {
				case op == 0: // a restart
					s.Close()
					s = modeled{kv.NewStore(db), maps.Clone(spilled)}
				case op < 3:
					next, err := s.Spilled(db.NewBatch())
					s.Close()
					if s.Store, spilled = next, maps.Clone(s.want); err != nil {
						t.Fatal(err)
					}
				case op < 6:
					view.Close()
					view.Close() // must not release the store's snapshot
					view = modeled{s.View(), maps.Clone(s.want)}
				case op < 80:
					s.Delete([]byte(key))
					delete(s.want, key)
				case op < 160 && !exists:
					s.Insert([]byte(key), []byte(value))
					s.want[key] = value
				default:
					s.Set([]byte(key), []byte(value))
					s.want[key] = value
				}
				for name, m := range map[string]modeled{"store": s, "view": view} {
					if err := m.check(rand.New(rand.NewPCG(seed, uint64(step)))); err != nil {
						t.Fatalf("step %d, %s: %v", step, name, err)
					}
				}
			}
		})
	}
}

// loggedBatch records the changes of a batch.
type loggedBatch struct {
	kv.Batch
	log []string
}

func (b *loggedBatch) Set(key, value []byte) { b.log = append(b.log, fmt.Sprintf("%s=%s", key, value)) }
func (b *loggedBatch) Delete(key []byte)     { b.log = append(b.log, fmt.Sprintf("delete %s", key)) }

func TestSpillWritesOnlyTheOutcome(t *testing.T) {
	db := databasetest.Open(t)
	s, b := kv.NewStore(db), &loggedBatch{Batch: db.NewBatch()}
	defer s.Close()
	for _, key := range []string{"kept", "transient"} {
		s.Insert([]byte(key), []byte("1"))
		s.Set([]byte(key), []byte("2"))
	}
	s.Delete([]byte("transient"))
	next, err := s.Spilled(b)
	if next.Close(); err != nil || !slices.Equal(b.log, []string{"kept=2"}) {
		t.Errorf("%q, %v", b.log, err)
	}
}

func TestPrefix(t *testing.T) {
	for prefix, want := range map[string]string{"a": "b", "a\x00": "a\x01", "a\xff\xff": "b"} {
		if r := kv.Prefix([]byte(prefix)); string(r.From) != prefix || string(r.To) != want {
			t.Errorf("%q: %q", prefix, r)
		}
	}
}
