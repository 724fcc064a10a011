// Package ark is the client of Gopherwood's distributed file system: files on many disks, each byte on several of them.
//
//	c, err := ark.Dial(ctx, ark.Config{Servers: []string{"a:7400", "b:7400", "c:7400"}})
//	err = c.WriteFile(ctx, "/models/one", data)      // whole, or not at all
//	f, err := c.Open(ctx, "/models/one")             // io.Reader, io.ReaderAt, io.Seeker
//	n, err := f.ReadAt(p, 1<<30)
//	err = fs.WalkDir(c.FS("/models"), ".", …)        // as io/fs has it
//
// Data go straight between the program and the disks; the masters only know names and who has what.
//
// # What is promised
//
// When a write is acknowledged all live copies have it on their disks: WriteAt when it returns, Write after Sync or
// Close. Whoever reads after that sees it, from whichever copy. Of two writes to the same place at once one wins, on
// all copies; a write that crosses the end of a chunk (4 MiB) may win in one of the two only.
//
// A read returns the right bytes or an error. A hole reads as zeros; written data that no replica has intact give an
// error that matches [ErrDamaged]. [Client.Check] names such files.
//
// When a server dies, requests wait for about a second and go on. Each is carried out once, however often it had to be
// sent. One that makes no progress for [Config.Timeout] returns an error that matches [ErrUnknown]: it may have
// been done, or be done yet.
//
// A file that is removed or replaced while others read it can be read for half a minute more; then they get
// [ErrRemoved]. The length of a file that is being written is what its last Sync said.
//
// # Limits
//
// Names have up to 255 bytes and paths 4096. There are no locks or extended attributes. Any goroutine may use
// a [Client]; a [File]'s ReadAt and WriteAt may be called at the same time, its Read, Write and Seek not.
package ark
