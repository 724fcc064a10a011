package daemon

// latest holds the last value that a part was told, until the part's goroutine takes it.
type latest[T any] chan T

func newLatest[T any]() latest[T] { return make(latest[T], 1) }

// tell notes a value, and never waits. One goroutine calls it.
func (l latest[T]) tell(v T) {
	select {
	case <-l: // superseded
	default:
	}
	l <- v
}
