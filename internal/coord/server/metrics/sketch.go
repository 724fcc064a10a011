package metrics

import (
	"math"
	"net/netip"
	"strings"
)

// sketch counts the heaviest of very many keys in fixed memory: the space-saving algorithm (Metwally, Agrawal, El
// Abbadi, 2005) with counts that fade. A key that is not among the size kept ones takes the place of the lightest and
// inherits its count as an error: so a count is never too low, and too high by at most error. Any key with more than
// 1/size of the weight is kept. Its owner guards it.
type sketch struct {
	size    int
	index   map[key]int
	talkers []talker
}

// key is a Name that can be made without allocating.
type key struct {
	client         netip.Addr
	user, op, path string
}

// talker is a key with its faded counts.
type talker struct {
	key   key
	count float64
	part  float64 // of count: the writes among requests, or the replies among bytes
	error float64 // by how much count may be too high
}

func newSketch(size int) *sketch {
	return &sketch{size: size, index: make(map[key]int, size), talkers: make([]talker, 0, size)}
}

// add adds to the counts of a key, which is copied if it is new.
func (s *sketch) add(k key, weight, part float64) {
	if weight == 0 {
		return
	}
	i, known := s.index[k]
	if !known {
		k.user, k.path = strings.Clone(k.user), strings.Clone(k.path)
		i = s.vacate()
		s.talkers[i].key, s.index[k] = k, i
	}
	t := &s.talkers[i]
	t.count += weight
	t.part += part
}

// vacate makes room for a new key.
func (s *sketch) vacate() int {
	if len(s.talkers) < s.size {
		s.talkers = append(s.talkers, talker{})
		return len(s.talkers) - 1
	}
	lightest := 0
	for i := range s.talkers {
		if s.talkers[i].count < s.talkers[lightest].count {
			lightest = i
		}
	}
	old := &s.talkers[lightest]
	delete(s.index, old.key)
	*old = talker{count: old.count, error: old.count}
	return lightest
}

// fade multiplies every count by f.
func (s *sketch) fade(f float64) {
	for i := range s.talkers {
		t := &s.talkers[i]
		t.count *= f
		t.part *= f
		t.error *= f
	}
}

// of returns the counts of a key; zeros if it is not kept.
func (s *sketch) of(k key) talker {
	if i, known := s.index[k]; known {
		return s.talkers[i]
	}
	return talker{}
}

// certain is the least that the count can be.
func (t talker) certain() float64 { return t.count - t.error }

// fadeFactor is what is left after seconds.
func fadeFactor(seconds, halfLife float64) float64 { return math.Exp2(-seconds / halfLife) }

// fadedSeconds is the time over which a steady rate has added up to a faded count, when counting began age seconds ago.
func fadedSeconds(age, halfLife float64) float64 {
	return halfLife / math.Ln2 * (1 - fadeFactor(age, halfLife))
}
