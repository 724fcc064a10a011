package replicatest

import (
	"bytes"
	"encoding/json"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"gopherwood/replica"
)

// journal is a small database: atomic writes, of which a power loss keeps those that were synced and some of the next.
type journal struct {
	mistake string // of the machines on it

	mu     sync.Mutex
	writes []map[string]string // an empty value deletes
	synced int
	data   map[string]string
}

func (j *journal) write(w map[string]string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.writes = append(j.writes, w)
	j.replay(w)
}

func (j *journal) replay(w map[string]string) {
	for key, value := range w {
		if j.data[key] = value; value == "" {
			delete(j.data, key)
		}
	}
}

func (j *journal) read() map[string]string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return maps.Clone(j.data)
}

func (j *journal) Machine() (replica.StateMachine, error) {
	j.data = map[string]string{}
	for _, w := range j.writes {
		j.replay(w)
	}
	return &tally{db: j, mistake: j.mistake}, nil
}

func (j *journal) LosePower(r *rand.Rand) error {
	j.synced += r.IntN(len(j.writes) - j.synced + 1)
	j.writes = j.writes[:j.synced]
	return nil
}

// tally counts how often it has seen each command, in a journal.
type tally struct {
	db      *journal
	mistake string
	batch   map[string]string // nil before Open
	sum     uint64            // of all counts
	last    string            // the previous mark
	closed  *int
}

const markKey = "mark"

func (m *tally) Open() ([]byte, error) {
	m.batch = map[string]string{}
	if m.mistake != "Open does not load the digest" {
		m.sum = total(m.db.data)
	}
	if m.mistake == "Open returns a stale mark" {
		return []byte(m.db.data[markKey+" before"]), nil
	}
	return []byte(m.db.data[markKey]), nil
}

func total(data map[string]string) (sum uint64) {
	for key, value := range data {
		if n, err := strconv.ParseUint(value, 10, 64); err == nil && !strings.HasPrefix(key, markKey) {
			sum += n
		}
	}
	return sum
}

func (m *tally) Apply(c replica.Command) any {
	key := string(c.Data)
	value, ok := m.batch[key]
	if !ok || m.mistake == "Apply does not see its batch" {
		value = m.db.data[key]
	}
	n, _ := strconv.Atoi(value) // 0 for a new key
	m.sum++
	if m.batch[key] = strconv.Itoa(n + 1); m.mistake == "Apply writes at once" {
		m.db.write(map[string]string{key: m.batch[key]})
	}
	return n
}

func (m *tally) Commit(mark []byte) error {
	if m.mistake == "the mark is written separately" {
		m.db.write(m.batch)
		m.batch = map[string]string{}
	}
	if m.mistake == "the mark is truncated" {
		mark = mark[:min(len(mark), 64)]
	}
	if m.mistake != "an empty batch is not stored" || len(m.batch) > 0 {
		m.batch[markKey], m.batch[markKey+" before"] = string(mark), m.last
		m.db.write(m.batch)
	}
	if m.batch, m.last = map[string]string{}, string(mark); m.mistake == "Commit modifies the mark" {
		clear(mark)
	}
	return nil
}

func (m *tally) Flush() error {
	if m.mistake != "Flush does not sync" {
		m.db.synced = len(m.db.writes)
	}
	return nil
}

func (m *tally) Restore(r io.Reader) error {
	for _, key := range slices.Sorted(maps.Keys(m.db.data)) {
		if m.mistake != "Restore keeps old keys" {
			m.db.write(map[string]string{key: ""})
		}
	}
	var data map[string]string
	if err := json.NewDecoder(r).Decode(&data); err != nil {
		return err
	}
	m.db.write(data)
	m.sum = total(data)
	return nil
}

func (m *tally) View() (replica.View, error) {
	if m.mistake == "the view is not isolated" {
		return tallyView(m.db.read), nil
	}
	data := m.db.read()
	return tallyView(func() map[string]string { return data }), nil
}

func (m *tally) Close() error {
	*m.closed++
	return nil
}

type tallyView func() map[string]string

func (v tallyView) WriteTo(w io.Writer) (int64, error) {
	data := v()
	maps.DeleteFunc(data, func(key, _ string) bool { return strings.HasPrefix(key, markKey) })
	b, err := json.Marshal(data)
	if err != nil {
		return 0, err
	}
	return bytes.NewReader(b).WriteTo(w)
}

func (tallyView) Close() {}

// digestedTally has a digest that is kept beside the data.
type digestedTally struct{ *tally }

func (m digestedTally) Digest() uint64 { return m.sum }

type digestedJournal struct{ *journal }

func (j digestedJournal) Machine() (replica.StateMachine, error) {
	sm, err := j.journal.Machine()
	return digestedTally{sm.(*tally)}, err
}

// tallyKit also returns the number of instances from New that are not closed.
func tallyKit(mistake string, digest bool) (Kit, func() int) {
	var made, closed int
	wrap := func(m *tally) replica.StateMachine { return m }
	newDisk := func() Disk { return &journal{mistake: mistake} }
	if digest {
		wrap = func(m *tally) replica.StateMachine { return digestedTally{m} }
		newDisk = func() Disk { return digestedJournal{&journal{mistake: mistake}} }
	}
	return Kit{
		New: func() replica.StateMachine {
			made++
			return wrap(&tally{db: &journal{data: map[string]string{}}, mistake: mistake, closed: &closed})
		},
		NewDisk:  newDisk,
		Command:  func(r *rand.Rand) []byte { return []byte{'a' + byte(r.IntN(26))} },
		Commands: 400,
		Seeds:    1,
	}, func() int { return made - closed }
}

func TestADurableMachineConforms(t *testing.T) {
	k, open := tallyKit("", true)
	if Test(t, k); open() != 0 {
		t.Errorf("%d instances were not closed", open())
	}
}

func TestMistakesOfDurableMachinesAreFound(t *testing.T) {
	for _, c := range []struct {
		mistake string
		check   func(*testing.T, *Kit) error
		want    string // empty: nothing is wrong
	}{
		{"", durability, ""},
		{"", snapshots, ""},
		{"the mark is written separately", durability, "in one transaction"},
		{"Apply writes at once", durability, "in one transaction"},
		{"Flush does not sync", durability, "Does Flush sync"},
		{"an empty batch is not stored", durability, "has lost a flushed commit"},
		{"Open returns a stale mark", durability, "Does Open return the latest mark"},
		{"the mark is truncated", durability, "not that of a commit"},
		{"Commit modifies the mark", durability, "modifies the mark"},
		{"Apply does not see its batch", durability, "uncommitted changes"},
		{"Restore keeps old keys", durability, "Does Restore delete all"},
		{"the view is not isolated", snapshots, "Does the view change"},
	} {
		for _, digest := range []bool{false, true} {
			k, _ := tallyKit(c.mistake, digest)
			if err := k.validate(); err != nil {
				t.Fatal(err)
			}
			if err := c.check(t, &k); (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
				t.Errorf("%q, digest %v: got %v, want %q", c.mistake, digest, err, c.want)
			}
		}
	}
}

func TestADigestThatOpenDoesNotLoadIsFound(t *testing.T) {
	k, _ := tallyKit("Open does not load the digest", true)
	if err := k.validate(); err != nil {
		t.Fatal(err)
	}
	if err := durability(t, &k); err == nil || !strings.Contains(err.Error(), "another state after a power loss") {
		t.Error(err)
	}
}
