// Package transfer copies files and trees between the local file system and Ark, as cp -a does.
//
//	walker ── entries ──▶ copier ──▶ destination        Put: localSource, arkDestination
//	(source)                                            Get: arkSource, localDestination
//
// It preserves modes, modification times, owners where permitted, holes, the user's extended attributes, symbolic
// links, hard links and special files. Other attributes and ACLs are reported as failures. [CopyFile] joins arkSource
// to arkDestination. Each file is published atomically with its mode, owner and time; a tree is not.
// A file that fails is reported, and the copy continues.
//
// The package also has the other file commands, such as [Move] and [Remove]. Unlike package ark, all its functions
// interpret ".." and trailing slashes as a local file system does.
package transfer

import (
	"fmt"
	"sync/atomic"

	"gopherwood/internal/platform/errclass"
)

// Follow selects which symbolic links of the source are dereferenced.
type Follow int

const (
	// FollowArguments follows the sources that the caller names, and reads them if they are pipes or devices.
	FollowArguments Follow = iota
	// FollowNone copies every link and special file as it is.
	FollowNone
	// FollowAll also follows links inside directories.
	FollowAll
)

// Options control a copy. The zero value copies single files.
type Options struct {
	Recursive bool // copy directories
	Exact     bool // the destination is the name of the copy, even if it is an existing directory
	Resume    bool // keep the data of files that have the source's size and modification time
	Follow    Follow
	// Privileged lets Get create devices, and setuid and setgid files. Any writer can store those.
	Privileged bool

	Delete     bool // after a copy without failures, delete what the copied directories have and their sources lack
	AllowEmpty bool // Delete accepts an empty source
	DryRun     bool // change nothing, and call Planned with "copy" and a source, or "delete" and a destination
	Planned    func(action, name string)

	// Failed is called for each file that was not copied in full, and Warn for what the destination cannot preserve.
	// Calls do not overlap. Either may be nil.
	Failed, Warn func(error)
	// Progress is updated during the copy, which costs a second walk of the source. It may be nil.
	Progress *Progress
}

// Progress counts the work of a copy. Any goroutine may read it.
type Progress struct {
	Files, Bytes           atomic.Int64 // so far; directories do not count
	TotalFiles, TotalBytes atomic.Int64 // 0 until they are known
}

// usagef returns the error for a mistake in the arguments of a copy.
func usagef(format string, args ...any) error {
	return fmt.Errorf("%w%.0w", fmt.Errorf(format, args...), errclass.Invalid)
}

// IncompleteError is the result of a copy with failures. [Options.Failed] has been called for each.
type IncompleteError struct {
	Failures int
	Stopped  bool  // the cluster is unavailable, so the remaining files were not tried
	Cause    error // the failure that stopped the copy, or else the first
}

// Error summarizes the failures.
func (e *IncompleteError) Error() string {
	if e.Stopped {
		return "the copy stopped because the cluster is unavailable; check gopherwood ark status, then repeat it with --resume"
	}
	return fmt.Sprintf("the copy is incomplete: %d of its files failed", e.Failures)
}

// Unwrap returns the cause.
func (e *IncompleteError) Unwrap() error { return e.Cause }
