// Package workerpool runs short tasks on goroutines that it keeps: their stacks have grown already. For tasks of some
// microseconds that is a tenth of what they cost.
package workerpool

// maxIdle is how many goroutines wait for more.
const maxIdle = 64

// Crew is the goroutines.
type Crew struct {
	tasks chan func() // taken by who waits
	idle  chan struct{}
}

// New returns a crew.
func New() *Crew { return &Crew{tasks: make(chan func()), idle: make(chan struct{}, maxIdle)} }

// Do runs a task on another goroutine.
func (c *Crew) Do(task func()) {
	select {
	case c.tasks <- task:
	default:
		go c.work(task)
	}
}

func (c *Crew) work(task func()) {
	for ok := true; ok; {
		task()
		select {
		case c.idle <- struct{}{}:
		default:
			return
		}
		task, ok = <-c.tasks
		<-c.idle
	}
}

// Close lets those go that wait. Nothing may be given to the crew any more.
func (c *Crew) Close() { close(c.tasks) }
