package migration

import (
	"container/heap"
	"errors"
	"fmt"
	"iter"
	"math/rand/v2"
	"time"
)

// world has the time, the events, and the goroutines of the code under test, of which one runs at a time.
type world struct {
	*rand.Rand
	nowUs   int64
	events  events
	seq     uint64
	running *task
	parked  map[any]*task  // looked up only
	tasks   map[*task]bool // that have not ended
	over    bool
	failed  string
	trace   func(format string, args ...any) // nil: nobody listens

	votesOfOurs func() int // in an election of ZooKeeper's; nil: they have none
}

type event struct {
	at  int64
	seq uint64
	do  func()
}

type events []event

func (e events) Len() int { return len(e) }
func (e events) Less(i, j int) bool {
	return e[i].at < e[j].at || e[i].at == e[j].at && e[i].seq < e[j].seq
}
func (e events) Swap(i, j int) { e[i], e[j] = e[j], e[i] }

// Push implements heap.Interface.
func (e *events) Push(x any) { *e = append(*e, x.(event)) }

// Pop implements heap.Interface.
func (e *events) Pop() any {
	last := (*e)[len(*e)-1]
	*e = (*e)[:len(*e)-1]
	return last
}

func (w *world) after(us int64, do func()) {
	w.seq++
	heap.Push(&w.events, event{w.nowUs + max(us, 0), w.seq, do})
}

// soon is some time from 0.02 ms on, mostly short.
func (w *world) soon(meanUs int64) int64 { return 20 + int64(min(w.ExpFloat64(), 10)*float64(meanUs)) }

// run lets time go by until it is us later, or something is wrong.
func (w *world) run(us int64) {
	for until := w.nowUs + us; w.failed == "" && len(w.events) > 0 && w.events[0].at <= until; {
		e := heap.Pop(&w.events).(event)
		w.nowUs = e.at
		e.do()
	}
}

// fail notes what is wrong; the first is what counts.
func (w *world) fail(format string, args ...any) {
	if w.failed == "" {
		w.failed = fmt.Sprintf("after %.3f s: ", float64(w.nowUs)/1e6) + fmt.Sprintf(format, args...)
	}
}

func (w *world) say(format string, args ...any) {
	if w.trace != nil {
		w.trace("%9.3f "+format, append([]any{float64(w.nowUs) / 1e6}, args...)...)
	}
}

func (w *world) clock() time.Time { return time.UnixMicro(w.nowUs).Add(epoch) }

// epoch is when a simulation begins: some day, as ZooKeeper's times are shown.
const epoch = 50 * 365 * 24 * time.Hour

// task is a goroutine of the code under test: a coroutine that runs until it parks.
type task struct {
	next   func() (struct{}, bool)
	stop   func()
	yield  func(struct{}) bool
	key    any
	number uint64
}

func (w *world) spawn(f func()) {
	t := &task{}
	t.next, t.stop = iter.Pull(func(yield func(struct{}) bool) {
		defer func() {
			delete(w.tasks, t)
			if r := recover(); r != nil && r != any(errOver) {
				panic(r)
			}
		}()
		t.yield = yield
		f()
	})
	w.tasks[t] = true
	w.after(w.soon(20), func() { w.resume(t) })
}

// errOver ends a task that waits when the simulation is over.
var errOver = errors.New("the simulation is over")

// close ends all tasks: what they hold would stay in memory.
func (w *world) close() {
	w.over, w.trace = true, nil
	for t := range w.tasks { // in any order: nobody listens any more
		t.stop()
	}
}

func (w *world) resume(t *task) {
	w.running = t
	t.next()
	w.running = nil
}

// park makes the running task wait for a wake with the key, or for d; 0: as long as it takes.
func (w *world) park(key any, d time.Duration) {
	if w.over {
		panic(errOver)
	}
	t := w.running
	if t == nil || w.parked[key] != nil {
		panic(fmt.Sprintf("move: nobody may wait for %T here", key))
	}
	t.number++
	t.key = key
	w.parked[key] = t
	if number := t.number; d > 0 {
		w.after(max(1, d.Microseconds()), func() {
			if t.key != nil && t.number == number {
				w.wake(key)
			}
		})
	}
	if !t.yield(struct{}{}) {
		panic(errOver)
	}
}

func (w *world) wake(key any) {
	if t := w.parked[key]; t != nil {
		delete(w.parked, key)
		t.key = nil
		w.after(w.soon(20), func() { w.resume(t) })
	}
}
