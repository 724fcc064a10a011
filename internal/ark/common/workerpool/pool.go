// Package workerpool runs short tasks on reused goroutines, whose stacks have already grown. That saves a tenth of the
// cost of a task of a few microseconds.
package workerpool

// maxIdle is the most goroutines that wait for a task.
const maxIdle = 64

// Pool is a set of reusable goroutines. It does not limit concurrency.
type Pool struct {
	tasks chan func() // received by idle goroutines
	idle  chan struct{}
	done  <-chan struct{}
}

// Until returns an empty pool whose idle goroutines end when done is closed. It can still be used then.
func Until(done <-chan struct{}) *Pool {
	return &Pool{tasks: make(chan func()), idle: make(chan struct{}, maxIdle), done: done}
}

// Do runs a task on another goroutine.
func (c *Pool) Do(task func()) {
	select {
	case c.tasks <- task:
	default:
		go c.work(task)
	}
}

func (c *Pool) work(task func()) {
	for task != nil {
		task()
		task = nil // or it would keep its data from being collected
		select {
		case c.idle <- struct{}{}:
		default:
			return
		}
		select {
		case task = <-c.tasks:
		case <-c.done:
		}
		<-c.idle
	}
}
