// Package errclass lets an error say what kind of failure it is, so that a command can choose its exit code and its
// message without knowing the package that the error comes from.
package errclass

// Class is a kind of failure. An error has a class if errors.Is finds that in its chain.
type Class string

// The classes.
const (
	Invalid         Class = "invalid argument"
	NotFound        Class = "not found"
	Exists          Class = "already exists"
	Denied          Class = "not authorized"
	VersionMismatch Class = "version mismatch"
	NotEmpty        Class = "not empty"
	Unavailable     Class = "unavailable"
	NotLeader       Class = "not the leader"
	Refused         Class = "refused in the current state"
	NoHistory       Class = "not in the history"
)

// Error implements error.
func (c Class) Error() string { return string(c) }

// New is like errors.New, for an error of this class.
func (c Class) New(text string) error { return &classified{text, c} }

type classified struct {
	text  string
	class Class
}

func (e *classified) Error() string        { return e.text }
func (e *classified) Is(target error) bool { return target == e.class }

// Request describes the failure of a request to a server. An error offers it to errors.As.
type Request struct {
	Path  string // the user's text, which a message must show as it is; it may be empty
	Cause error
}

// Error implements error. The text of the error that offers r contains it.
func (r Request) Error() string { return r.Path + ": " + r.Cause.Error() }
