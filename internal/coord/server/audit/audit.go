package audit

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode"
	"unicode/utf8"

	"golang.org/x/sys/unix"

	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/vfs"
)

// Result is how a change ended.
type Result string

// The results (AuditEvent.Result).
const (
	Success Result = "success"
	Failure Result = "failure"
	Invoked Result = "invoked"
)

// The operations (AuditConstants).
const (
	OpStart           = "serverStart"
	OpStop            = "serverStop"
	OpCreate          = "create"
	OpDelete          = "delete"
	OpSetData         = "setData"
	OpSetACL          = "setAcl"
	OpMulti           = "multiOperation"
	OpReconfig        = "reconfig"
	OpDeleteEphemeral = "ephemeralZNodeDeletionOnSessionCloseOrExpire"

	// These are not ZooKeeper's.
	OpExport  = "export"
	OpRestore = "restore"
	OpManage  = "manage"
	opLost    = "auditLinesLost"
)

// previousSuffix ends the name of the rotated file. It is not ".1", which logrotate uses.
const previousSuffix = ".old"

// Event is a line. Fields that are empty are left out.
type Event struct {
	Session   int64 // 0: none
	User      string
	IP        string
	Operation string
	Znode     string
	ZnodeType string
	ACL       string
	Request   string // to the admin port
	Result    Result
}

// Log is an audit log. Its methods may be called from any goroutine, also on a nil Log, which writes nothing.
type Log struct {
	name string // "": to
	to   io.Writer
	log  *slog.Logger

	maxBytes int64 // of the file and its predecessor together

	// owned by the writer
	file  *os.File
	stuck bool // the last rotation has failed

	wake chan struct{} // holds one
	done chan struct{}

	mu sync.Mutex
	// guarded by mu
	pending []byte
	lines   int
	lost    int64
	closed  bool
}

// Open appends to a file, or makes it. It keeps about maxBytes; 0 is the default. Losses are told to log.
func Open(name string, maxBytes int64, log *slog.Logger) (*Log, error) {
	if maxBytes == 0 {
		volume, _ := vfs.OS().Capacity(filepath.Dir(name)) // 0 if it is unknown
		maxBytes = min(defaultMaxBytes, cmp.Or(int64(volume/volumeShare), defaultMaxBytes))
	}
	l := &Log{name: name, maxBytes: maxBytes, log: log}
	if !isWritablePipe(name) { // opening a pipe waits for its reader, so the writer does that
		if err := l.open(); err != nil {
			return nil, err
		}
	}
	l.start()
	return l, nil
}

func isWritablePipe(name string) bool {
	info, err := os.Stat(name)
	return err == nil && info.Mode()&os.ModeNamedPipe != 0 && unix.Access(name, unix.W_OK) == nil
}

// New writes to w, which belongs to the log's writer until Close.
func New(w io.Writer, log *slog.Logger) *Log {
	l := &Log{to: w, log: log}
	l.start()
	return l
}

func (l *Log) start() {
	l.wake, l.done = make(chan struct{}, 1), make(chan struct{})
	go l.write()
}

// Add notes an event. It never waits.
func (l *Log) Add(e *Event) {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed || len(l.pending) > maxPendingBytes {
		l.lost++
		return
	}
	l.pending = append(e.append(stamp(l.pending, e.Result)), '\n')
	l.lines++
	concurrent.Notify(l.wake)
}

// Close writes what is left and ends the writer.
func (l *Log) Close() error {
	if l == nil {
		return nil
	}
	l.mu.Lock()
	closed := l.closed
	l.closed = true
	concurrent.Notify(l.wake)
	l.mu.Unlock()
	<-l.done
	if closed || l.file == nil {
		return nil
	}
	return l.file.Close()
}

// write is the writer.
func (l *Log) write() {
	defer close(l.done)
	var spare []byte
	failing := false
	for range l.wake {
		l.mu.Lock()
		batch, lines, lost, closed := l.pending, l.lines, l.lost, l.closed
		l.pending, l.lines, l.lost = spare[:0], 0, 0
		l.mu.Unlock()
		if lost > 0 {
			e := Event{Operation: opLost, Result: Failure}
			batch = append(e.append(stamp(batch, Failure)), fmt.Sprintf("\tlines=%d\n", lost)...)
		}
		if len(batch) > 0 {
			err := l.put(batch)
			switch {
			case err != nil:
				l.mu.Lock()
				l.lost += lost + int64(lines)
				l.mu.Unlock()
				if !failing {
					l.log.Error("cannot write the audit log; entries are dropped until writes succeed", "error", err)
				}
			case failing:
				l.log.Warn("the audit log is writable again", "lost", lost)
			case lost > 0:
				l.log.Warn("the audit log could not keep up; entries were dropped", "lost", lost)
			}
			failing = err != nil
		}
		if closed {
			return
		}
		if spare = batch; cap(spare) > maxPendingBytes/8 {
			spare = nil
		}
	}
}

// put writes a batch: whole lines or none, if that is possible.
func (l *Log) put(batch []byte) error {
	w := l.to
	if l.name != "" {
		l.rotate(len(batch))
		if err := l.reopen(); err != nil {
			return err
		}
		w = l.file
	}
	n, err := w.Write(batch)
	if err != nil && n > 0 && l.file != nil {
		if st, serr := l.file.Stat(); serr == nil {
			err = errors.Join(err, l.file.Truncate(st.Size()-int64(n)))
		}
	}
	return err
}

func (l *Log) open() (err error) {
	l.file, err = os.OpenFile(l.name, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	return err
}

// rotate replaces the previous file by the current one if more bytes would take that beyond half of the limit. It
// leaves pipes, devices and links such as /dev/stdout alone. If it fails, the file grows: that loses no lines.
func (l *Log) rotate(more int) {
	info, err := os.Lstat(l.name)
	if err != nil || !info.Mode().IsRegular() || info.Size() == 0 || info.Size()+int64(more) <= l.maxBytes/2 {
		return
	}
	err = os.Rename(l.name, l.name+previousSuffix)
	if err == nil {
		l.log.Info("rotated the audit log; older entries are deleted", "previous", l.name+previousSuffix)
	} else if !l.stuck {
		l.log.Error("cannot rotate the audit log, so it exceeds its limit; make its directory writable", "error", err)
	}
	l.stuck = err != nil
}

// reopen makes the file anew if somebody has moved it away.
func (l *Log) reopen() error {
	there, err := os.Stat(l.name)
	if err == nil && l.file != nil {
		if ours, oerr := l.file.Stat(); oerr == nil && os.SameFile(there, ours) {
			return nil
		}
	}
	if l.file != nil {
		if cerr := l.file.Close(); cerr != nil {
			l.log.Debug("closing the audit log", "error", cerr)
		}
	}
	return l.open()
}

// stamp appends what comes before the fields: logback's "%d{ISO8601} %p %c{2}: ", as ZooKeeper's own configuration has
// it. Logback writes the first letters of the logger's packages.
func stamp(b []byte, r Result) []byte {
	b = time.Now().AppendFormat(b, "2006-01-02 15:04:05,000")
	if r == Failure {
		return append(b, " ERROR o.a.z.a.Slf4jAuditLogger: "...)
	}
	return append(b, " INFO o.a.z.a.Slf4jAuditLogger: "...)
}

// append appends the fields in ZooKeeper's order (ZKAuditProvider.createLogEvent, AuditEvent.toString).
func (e *Event) append(b []byte) []byte {
	session, separator := "", ""
	if e.Session != 0 {
		session = "0x" + strconv.FormatUint(uint64(e.Session), 16)
	}
	for _, f := range [...][2]string{
		{"session=", session}, {"user=", e.User}, {"ip=", e.IP}, {"operation=", e.Operation}, {"znode=", e.Znode},
		{"znode_type=", e.ZnodeType}, {"acl=", e.ACL}, {"request=", e.Request}, {"result=", string(e.Result)},
	} {
		if f[1] != "" {
			b = appendClean(append(append(b, separator...), f[0]...), f[1])
			separator = "\t"
		}
	}
	return b
}

// appendClean appends what a client has named, so that it can neither end a line nor begin a field.
func appendClean(b []byte, s string) []byte {
	cut := len(s) > maxFieldBytes
	if cut {
		s = s[:maxFieldBytes]
	}
	for i, r := range s {
		switch {
		case r == utf8.RuneError && !strings.HasPrefix(s[i:], "\uFFFD"):
			b = append(b, '?')
		case unicode.IsControl(r) || r == '\u2028' || r == '\u2029':
			b = fmt.Appendf(b, `\u%04x`, r)
		default:
			b = utf8.AppendRune(b, r)
		}
	}
	if cut {
		b = append(b, "…"...)
	}
	return b
}

// ServerUser is who the server is in its own lines: the operating system's user (ZKAuditProvider.getZKUser).
func ServerUser() string {
	u, err := user.Current()
	if err != nil {
		return "<NA>"
	}
	return u.Username
}
