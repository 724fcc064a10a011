package historyview

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"

	"gopherwood/client"
	"gopherwood/history"
	"gopherwood/history/change"
	"gopherwood/internal/cluster/adminlookup"
	"gopherwood/internal/coord/admin/adminprobe"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/lists"
	"gopherwood/internal/platform/shellword"
	"gopherwood/internal/platform/shutdown"
	"gopherwood/internal/platform/timetext"
	"gopherwood/zk"
)

// Config says where the ensemble is, and where output goes.
type Config struct {
	// Dial opens a session without a chroot. Nil: only Lookup.Only says where the ensemble is.
	Dial    func(context.Context) (*client.Client, error)
	Chroot  string
	Lookup  adminlookup.Options // without Confirm, Config and Grace
	History history.Options     // without Ensemble and OnRetry
	// Thorough waits for every member's admin port until it times out.
	Thorough bool

	Out, Err io.Writer
	JSON     bool
	ACLText  func([]zk.ACL) string
	// Confirm asks the user a question. Nil: there is no terminal, and the answer is yes.
	Confirm func(ctx context.Context, question string) bool
	// Flags are the words with which a suggested command reaches the same ensemble. They hold no secrets.
	Flags []string
	// Authenticated says that a suggested command needs credentials besides.
	Authenticated bool
}

// View is one command's connection to the history of an ensemble. It is not safe for concurrent use.
type View struct {
	cfg      Config
	conn     *client.Client // nil without Config.Dial
	ensemble *adminlookup.Ensemble
	history  *history.Client
	onRetry  func(error) // nil: nothing is to be done
}

// Open finds the ensemble's admin ports.
func Open(ctx context.Context, cfg Config) (*View, error) {
	v := &View{cfg: cfg}
	if err := v.connect(ctx); err != nil {
		v.Close()
		return nil, err
	}
	return v, nil
}

// connect replaces the history client, unless it fails.
func (v *View) connect(ctx context.Context) (err error) {
	lookup := v.cfg.Lookup
	if !v.cfg.Thorough {
		lookup.Grace = lookupGrace
	}
	if v.cfg.Dial != nil {
		if v.conn, err = v.cfg.Dial(ctx); err != nil {
			return err
		}
		lookup.Config = v.memberList(ctx)
		if id := v.conn.SessionID(); id != 0 {
			lookup.Confirm = adminprobe.Session(id).Confirm
		}
	}
	found, err := adminlookup.Find(ctx, lookup)
	if err != nil {
		return err
	}
	if v.ensemble != nil && v.ensemble.ID != found.ID {
		return history.ErrOtherEnsemble
	}
	o := v.cfg.History
	o.Ensemble = found.ID
	o.OnRetry = func(err error) {
		if v.onRetry != nil {
			v.onRetry(err)
		}
	}
	h, err := history.New(found.URLs(), o)
	if err != nil {
		return err
	}
	if v.history != nil {
		v.history.Close()
	}
	v.ensemble, v.history = found, h
	return nil
}

// memberList returns "" if it cannot be read; the lookup then does without.
func (v *View) memberList(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, v.cfg.Lookup.Timeout)
	defer cancel()
	data, _, _ := v.conn.Get(ctx, "/zookeeper/config")
	return string(data)
}

// Close ends the session and the connections.
func (v *View) Close() {
	v.endSession()
	if v.history != nil {
		v.history.Close()
	}
}

// endSession does not wait long: an ensemble without a quorum does not answer, and the session then expires.
func (v *View) endSession() {
	if v.conn != nil {
		_ = shutdown.CloseWithin(min(v.cfg.Lookup.Timeout, shutdown.CloseTimeout), v.conn.Close)
		v.conn = nil
	}
}

// whole returns the path that a user's path has in the whole tree.
func (v *View) whole(path string) string {
	if v.cfg.Chroot != "" && path == zk.Root {
		return v.cfg.Chroot
	}
	return v.cfg.Chroot + path
}

// local is the inverse of whole. An ancestor of the chroot, which an undo may have to create, is written with "..".
func (v *View) local(path string) string {
	root := v.cfg.Chroot
	switch {
	case root == "":
		return path
	case path == root:
		return zk.Root
	case change.Within(path, root):
		return path[len(root):]
	}
	return strings.Repeat("/..", strings.Count(root, "/")) + path
}

// command is a gopherwood command line for the same ensemble, ready to be pasted into a shell.
func (v *View) command(args ...string) string {
	return "gopherwood " + lists.Join(append(args, v.cfg.Flags...), " ", shellword.Quote)
}

// suggest writes a command on a line of its own.
func (v *View) suggest(w io.Writer, command string) {
	if v.cfg.Authenticated {
		command += "    # add your --auth or --sasl"
	}
	fmt.Fprintln(w, "  "+command)
}

// emit prints a report as JSON if that was asked for, or else calls text.
func (v *View) emit(report any, text func(w io.Writer)) error {
	return cliutil.EmitText(v.cfg.Out, v.cfg.JSON, report, text)
}

// note tells the user something besides the command's output.
func (v *View) note(format string, args ...any) {
	fmt.Fprintln(v.cfg.Err, cliutil.Escaped(fmt.Sprintf(format, args...)))
}

// missing describes the members whose admin ports were not found; "" if there are none.
func (v *View) missing() string {
	return lists.Join(v.ensemble.Missing, ", ", func(m adminlookup.Missing) string {
		return fmt.Sprintf("server %d (%s)", m.Server, m.Reason)
	})
}

// Explain adds the remedy and the exit code to an error of the view's methods.
func (v *View) Explain(err error) error {
	if _, told := errors.AsType[*cliutil.CodeError](err); told || err == nil {
		return err
	}
	if remedy := v.remedy(err); remedy != "" {
		err = fmt.Errorf("%w; %s", err, remedy)
	}
	if code := exitCode(err); code != 0 {
		return &cliutil.CodeError{Err: err, Code: code}
	}
	return err
}

func timeText(ms int64) string { return time.UnixMilli(ms).Format(time.DateTime) }

// pointText is a zxid, with the time from which it was resolved: "14:30" may be yesterday's.
func pointText(zxid int64, m change.Moment) string {
	if !m.IsTime || m.IsNow {
		return fmt.Sprintf("zxid %#x", zxid)
	}
	return fmt.Sprintf("zxid %#x, %s", zxid, timetext.Both(m.Time))
}

// timeOf is the time of a zxid, or else of the first change after it that the reader can see; zero if there is none.
func (v *View) timeOf(ctx context.Context, zxid int64) (t time.Time, exact bool) {
	for _, after := range []int64{max(0, zxid-1), zxid} { // history may begin right after it
		for page, err := range v.history.Pages(ctx, change.Filter{Path: zk.Root, Scope: change.ScopeSubtree}, after, history.Latest) {
			if err == nil && len(page.Transactions) > 0 {
				return time.UnixMilli(page.Transactions[0].TimeMs), page.Transactions[0].Zxid == zxid
			}
		}
	}
	return t, false
}

// describePoint is pointText with a time for a zxid, too.
func (v *View) describePoint(ctx context.Context, zxid int64, m change.Moment) string {
	if m.IsTime && !m.IsNow {
		return pointText(zxid, m)
	}
	switch t, exact := v.timeOf(ctx, zxid); {
	case t.IsZero():
		return fmt.Sprintf("zxid %#x, with no change until now, %s", zxid, timetext.Both(time.Now()))
	case exact:
		return fmt.Sprintf("zxid %#x, %s", zxid, timetext.Both(t))
	default:
		return fmt.Sprintf("zxid %#x, before the change at %s", zxid, timetext.Both(t))
	}
}

// count is "1 znode" or "2 znodes".
func count(n int, noun string) string { return english.Plural(n, noun, "") }
