package daemon

import "sync"

// worker holds the goroutines of a part that acts on the latest value that it was told, until close.
type worker[T any] struct {
	news chan T // holds the latest value until a goroutine takes it
	quit chan struct{}
	wg   sync.WaitGroup
}

func newWorker[T any]() worker[T] { return worker[T]{news: make(chan T, 1), quit: make(chan struct{})} }

// tell notes a value, and never waits. One goroutine calls it.
func (w *worker[T]) tell(v T) {
	select {
	case <-w.news: // superseded
	default:
	}
	w.news <- v
}

func (w *worker[T]) close() {
	close(w.quit)
	w.wg.Wait()
}
