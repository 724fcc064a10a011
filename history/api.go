package history

import (
	"context"
	"crypto/tls"
	"errors"
	"iter"
	"math"
	"net/http"
	"time"

	"gopherwood/client"
	"gopherwood/history/change"
	"gopherwood/zk"
)

// Latest, as the end of a range of zxids, includes every write that was acknowledged before the call.
const Latest int64 = math.MaxInt64

// Options says how a Client behaves. The zero value works.
type Options struct {
	// Authorization holds the reader's credentials, such as "digest user:password". Each is sent as a header of that name.
	Authorization []string
	// TLS configures HTTPS, and makes it the default for addresses without a scheme.
	TLS *tls.Config
	// HTTP makes the requests, in place of a client with TLS. It should have no Timeout.
	HTTP *http.Client
	// Timeout bounds one request to one server, not counting a feed's wait for changes. Zero is 30 s.
	Timeout time.Duration
	// Ensemble is the ID of the ensemble that the servers must belong to. Empty: that of the first to answer.
	Ensemble string
	// Export reads history without applying ACLs, as an archive needs it. Servers allow that only to operators.
	Export bool
	// Archive supplies what no server has. Nil: there is none.
	Archive Source
	// OnRetry is called with the reason whenever a feed or an undo is about to pause and try again. It may be nil.
	OnRetry func(error)
}

// Source is a store of history. Client is one; an archive is another.
type Source interface {
	// Pages yields the selected transactions with a zxid in (after, until], in order. Each page begins where the one before
	// ended, and names its ensemble. With Latest it ends at the end of what the source has. An error is the last thing
	// yielded; errors.As finds a *change.GapError in it if the source lacks what comes next.
	Pages(ctx context.Context, f change.Filter, after, until int64) iter.Seq2[change.Page, error]
	// Resolve returns the zxid that m stands for, or a *change.GapError.
	Resolve(ctx context.Context, m change.Moment) (int64, error)
}

// Client reads the history of one ensemble. It is safe for concurrent use.
type Client struct{}

// New returns a client of the given admin ports, each "host:port" or a URL. It does not connect yet.
func New(addrs []string, o Options) (*Client, error) { return nil, errors.ErrUnsupported }

// Close releases idle connections.
func (c *Client) Close() {}

// Now returns a cursor after every write that was acknowledged before the call.
func (c *Client) Now(ctx context.Context) (Cursor, error) { return Cursor{}, errors.ErrUnsupported }

// Resolve returns the zxid that m stands for. A point in the future is ErrFuture.
func (c *Client) Resolve(ctx context.Context, m change.Moment) (int64, error) {
	return 0, errors.ErrUnsupported
}

// Pages implements Source.
func (c *Client) Pages(ctx context.Context, f change.Filter, after, until int64) iter.Seq2[change.Page, error] {
	return nil
}

// Cursor is a position in an ensemble's history: right after a zxid. An empty Ensemble matches any.
type Cursor struct {
	Ensemble string
	Zxid     int64
}

// Feed yields every selected change after from, once and in order, and waits for more. The cursor after a page is
// Cursor{page.Ensemble, page.Through}; pages without transactions are yielded too. It ends only with an error.
func (c *Client) Feed(ctx context.Context, f change.Filter, from Cursor) iter.Seq2[change.Page, error] {
	return nil
}

// ServerStatus is one server's answer to Status.
type ServerStatus struct {
	Addr   string
	Status change.Status // zero if Err is set
	Err    error
}

// Status asks all servers, and returns their answers in the order of their addresses.
func (c *Client) Status(ctx context.Context) []ServerStatus { return nil }

// Window returns the newest stretch of history that the servers have between them without a gap or a reset.
func (c *Client) Window(ctx context.Context) (change.Interval, error) {
	return change.Interval{}, errors.ErrUnsupported
}

// Purge deletes the history before a time on all servers. An *UnavailableError names those that were missed.
func (c *Client) Purge(ctx context.Context, before time.Time) error { return errors.ErrUnsupported }

// View reads the tree as it was at one zxid. A znode that did not exist then is zk.ErrNoNode.
type View struct{}

// At returns a view of the tree as of m. conn is a session with the same ensemble.
func (c *Client) At(ctx context.Context, conn *client.Client, m change.Moment) (*View, error) {
	return nil, errors.ErrUnsupported
}

// Zxid is the last zxid that the view includes.
func (v *View) Zxid() int64 { return 0 }

// Get returns a znode's data and Stat.
func (v *View) Get(ctx context.Context, path string) ([]byte, zk.Stat, error) {
	return nil, zk.Stat{}, errors.ErrUnsupported
}

// Stat returns a znode's Stat, also if its data is excluded from history.
func (v *View) Stat(ctx context.Context, path string) (zk.Stat, error) {
	return zk.Stat{}, errors.ErrUnsupported
}

// Children returns the sorted names of a znode's children, and its Stat.
func (v *View) Children(ctx context.Context, path string) ([]string, zk.Stat, error) {
	return nil, zk.Stat{}, errors.ErrUnsupported
}

// Entry is a znode in a view.
type Entry struct {
	Path string
	Data []byte
	Stat zk.Stat
	Err  error // ErrWithheld: only Path is known, and descendants may be missing. ErrExcluded: Data is unknown
}

// Subtree returns a znode and all its descendants, each before its children, and siblings by name.
func (v *View) Subtree(ctx context.Context, path string) ([]Entry, error) {
	return nil, errors.ErrUnsupported
}

// Difference is a znode that is not the same at two points.
type Difference struct {
	Path          string
	Before, After *change.Node // nil: it did not exist
}

// Diff is how the tree differs between two points.
type Diff struct {
	Nodes    []Difference // each before its children, and siblings by name
	Withheld int          // changes whose paths the reader may not see
}

// Diff compares the znodes that f selects at the zxids from and to, which may be Latest.
func (c *Client) Diff(ctx context.Context, f change.Filter, from, to int64) (*Diff, error) {
	return nil, errors.ErrUnsupported
}

// UndoOptions says what to undo.
type UndoOptions struct {
	Path      string        // the top of the subtree
	To        change.Moment // the point to return to
	Session   int64         // if not 0, only the znodes that this session changed, as they were before it did
	Overwrite bool          // also revert existing znodes, and delete those created since
	Plain     bool          // use only ordinary writes, which need no feature level but cannot restore counters
}

// Plan is what an undo would do.
type Plan struct {
	Options      UndoOptions
	Ensemble     string
	To, Through  int64 // the plan accounts for the changes in (To, Through]
	Steps        []Step
	Skipped      []Skip
	LostCounters []Counter          // in a plain undo, sequence counters that will be lower than they were
	Withheld     int                // changes whose paths the reader may not see, and that are not undone
	Revive       change.ReviveState // ReviveNeedsLevel: applying raises the feature level. ReviveReady if plain or empty
}

// Step is one write of a plan.
type Step struct {
	Action  change.Action
	Path    string
	Current *change.Node // nil for ActionCreate; may be nil for ActionSetSequence
	Target  *change.Node // nil for ActionDelete; Sequence is the counter to be restored
}

// Skip is a znode that a plan leaves as it is, although it was different at the point to return to.
type Skip struct {
	Path   string
	Reason Reason
}

// Counter is the sequence counter of a znode.
type Counter struct {
	Path     string
	Sequence int32
}

// Reason is why a znode is skipped.
type Reason string

// Explain describes the reason and its remedy, if there is one.
func (r Reason) Explain() string { return string(r) }

// PlanUndo works out how to return a subtree to an earlier state. It changes nothing.
func (c *Client) PlanUndo(ctx context.Context, o UndoOptions) (*Plan, error) {
	return nil, errors.ErrUnsupported
}

// ApplyOptions says how to apply a plan.
type ApplyOptions struct {
	// RaiseLevel allows raising the feature level, after which no server can be downgraded.
	RaiseLevel bool
	// Conn makes ordinary writes. A plain undo needs it, and so do values of about 3 MiB and more.
	Conn *client.Client
	// Progress is called after each batch with the number of steps that have succeeded or failed. It may be nil.
	Progress func(finished, total int)
}

// Result is what Apply did. Steps that are neither done nor failed were not reached, or their outcome is unknown.
type Result struct {
	Done    int // steps
	Skipped int // znodes: len(Plan.Skipped)
	Failed  []Failure
}

// Failure is a step that was refused.
type Failure struct {
	Action change.Action
	Path   string
	Err    error // ErrConflict, or a zk.Code such as zk.ErrNoAuth
}

// Apply carries out a plan. Steps that fail are in the result, and are no error. After an error, plan and apply again.
func (c *Client) Apply(ctx context.Context, p *Plan, o ApplyOptions) (Result, error) {
	return Result{}, errors.ErrUnsupported
}
