package ark

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/platform/errclass"
)

// Admin controls data placement: draining, the replication factor and rebalancing. Changes are stored in the metadata
// and take effect in the background; see [Status.Movement]. All methods are idempotent.
type Admin struct{ c *Client }

// Admin returns the client's administrative interface.
func (c *Client) Admin() Admin { return Admin{c} }

// Target is a server, or one of its disks.
type Target struct {
	Server uint16
	Disk   int // as numbered in [ServerStatus.Disks], or [AllDisks]
}

// AllDisks, as [Target.Disk], selects the whole server.
const AllDisks = -1

// ParseTarget parses "SERVER" or "SERVER:DISK".
func ParseTarget(s string) (Target, error) {
	server, disk, one := strings.Cut(s, ":")
	id, err := strconv.ParseUint(server, 10, 16)
	t := Target{Server: uint16(id), Disk: AllDisks}
	if one && err == nil {
		var n uint64
		n, err = strconv.ParseUint(disk, 10, 8)
		t.Disk = int(n)
	}
	if err != nil || id == 0 {
		return Target{}, fmt.Errorf("%q is not a server or a disk: use SERVER or SERVER:DISK with the numbers in gopherwood ark status, such as 4 or 4:0", s)
	}
	return t, nil
}

// String returns the target in the form that [ParseTarget] accepts.
func (t Target) String() string {
	if t.Disk < 0 {
		return strconv.Itoa(int(t.Server))
	}
	return fmt.Sprintf("%d:%d", t.Server, t.Disk)
}

// RefusedError reports that the cluster rejected a change, and how to proceed. Nothing was changed.
type RefusedError struct{ Reason string }

// Error implements error.
func (e *RefusedError) Error() string { return e.Reason }

// Is reports the error's class.
func (*RefusedError) Is(target error) bool { return target == errclass.Refused }

// Estimate describes the data movement that remains after a change.
type Estimate struct {
	Moves    int      `json:"moves"` // chain replicas to copy
	Bytes    int64    `json:"bytes"`
	LeftMs   int64    `json:"left_ms"` // estimated duration at the bandwidth limit
	Settings Settings `json:"settings"`
	Notes    []string `json:"notes,omitempty"` // consequences to be aware of
}

// DrainOptions configures [Admin.Drain].
type DrainOptions struct {
	// Remove also removes the disks from the cluster once they are empty, so that they are not reported as missing.
	Remove bool
	// DryRun returns the estimate without changing anything.
	DryRun bool
}

// Drain starts moving all replicas off the given servers or disks, which may be down. Each new replica is complete
// before the old one is deleted. Drain returns a [*RefusedError] if the remaining disks cannot hold the data at the
// replication factor.
func (a Admin) Drain(ctx context.Context, targets []Target, o DrainOptions) (*Estimate, error) {
	mode := topology.Draining
	if o.Remove {
		mode = topology.Removing
	}
	return a.setMode(ctx, targets, mode, o.DryRun)
}

// CancelDrain returns draining, drained or removed disks to service.
func (a Admin) CancelDrain(ctx context.Context, targets []Target) (*Estimate, error) {
	return a.setMode(ctx, targets, topology.Active, false)
}

func (a Admin) setMode(ctx context.Context, targets []Target, mode topology.Mode, dryRun bool) (*Estimate, error) {
	if len(targets) == 0 {
		return nil, &RefusedError{"no server or disk is given"}
	}
	disks := convert(targets, func(t Target) wire.DiskRef { return wire.DiskRef(t) })
	return a.manage(ctx, &wire.ManageRequest{Mode: mode, DryRun: dryRun, Disks: disks})
}

// Change holds new settings for [Admin.Configure]. A zero or nil field leaves its setting unchanged.
type Change struct {
	Copies     int  // the replication factor
	AllowFewer bool // allow lowering Copies, which deletes replicas
	// HealAfter is how long a disk must be down before its replicas are recreated elsewhere.
	HealAfter time.Duration
	// MoveRate limits the data movement of each server, in bytes per second in each direction.
	MoveRate int64
	// DefaultMoveRate returns to the default limit, which applies to each disk.
	DefaultMoveRate bool
	// InlineSize is the size up to which mounts keep new files in the metadata, at most 16 KiB. With 0 they keep none.
	InlineSize *int64
	// DefaultInlineSize returns to the default: 16 KiB while only the metadata servers have disks, and otherwise 0.
	DefaultInlineSize bool
	// PauseRebalancing, if true, cancels and suspends the moves that only balance disk usage. False resumes them.
	PauseRebalancing *bool
	// Maintenance suspends self-healing and rebalancing for the given duration. A duration of 0 ends maintenance mode.
	Maintenance *time.Duration
	// Trash is how long the trash keeps what is removed. 0 turns it off.
	Trash *time.Duration
	// Roles, if true, refuses certificates without a role.
	Roles *bool
	// DryRun returns the estimate without changing anything.
	DryRun bool
}

// Configure changes the cluster's settings. It returns a [*RefusedError] if a value is out of range or cannot be
// satisfied.
func (a Admin) Configure(ctx context.Context, c Change) (*Estimate, error) {
	q := &wire.ManageRequest{
		DryRun: c.DryRun, Copies: c.Copies, AllowFewer: c.AllowFewer, HealAfterMs: millisecondsUp(c.HealAfter), MoveRate: c.MoveRate, Paused: c.PauseRebalancing,
		Roles: c.Roles, DefaultRate: c.DefaultMoveRate,
	}
	switch {
	case (c.DefaultMoveRate && c.MoveRate != 0) || (c.DefaultInlineSize && c.InlineSize != nil):
		return nil, &RefusedError{"a setting is given both a value and its default"}
	case c.InlineSize != nil && *c.InlineSize < 0:
		return nil, &RefusedError{"the inline size must not be negative"}
	case c.InlineSize != nil:
		q.Inline = new(cmp.Or(*c.InlineSize, -1))
	case c.DefaultInlineSize:
		q.Inline = new(int64)
	}
	if c.Trash != nil {
		q.TrashMs = new(millisecondsUp(*c.Trash))
	}
	if c.Maintenance != nil {
		q.MaintenanceMs = new(millisecondsUp(*c.Maintenance))
	}
	return a.manage(ctx, q)
}

// millisecondsUp converts d to milliseconds. It never rounds a nonzero duration to 0, which has a special meaning.
func millisecondsUp(d time.Duration) int64 {
	if ms := d.Milliseconds(); ms != 0 {
		return ms
	}
	return int64(min(max(d, -1), 1))
}

func (a Admin) manage(ctx context.Context, q *wire.ManageRequest) (*Estimate, error) {
	e := &wire.Estimate{}
	err := a.c.core.Lead(ctx, wire.KindManage, q, e)
	switch refusal, refused := errors.AsType[*wire.Refusal](err); {
	case refused && refusal.Code == wire.Invalid:
		return nil, &RefusedError{refusal.Text}
	case err != nil:
		return nil, err
	}
	return &Estimate{Moves: e.Moves, Bytes: e.Bytes, LeftMs: e.LeftMs, Settings: settingsOf(e.Policy), Notes: e.Notes}, nil
}

// Denial denies all certificates with one key.
type Denial struct {
	Key  string    `json:"key"`            // as in Session.Key
	Name string    `json:"name,omitempty"` // of the certificate, if that was known
	Time time.Time `json:"time,omitzero"`

	chain string // see wire.ManageRequest.Chain
}

// DenialOf returns the denial of a certificate.
func DenialOf(c *x509.Certificate) Denial { return DenialOfChain(c) }

// DenialOfChain is DenialOf for a certificate whose intermediate CAs are not in the servers' CA file.
func DenialOfChain(c *x509.Certificate, intermediates ...*x509.Certificate) Denial {
	p := wire.NewPeer("", []*x509.Certificate{c})
	d := Denial{Key: p.Key, Name: p.Certificate, chain: string(c.Raw)}
	for _, ca := range intermediates {
		d.chain += string(ca.Raw)
	}
	return d
}

// Deny withdraws a certificate's access. All servers refuse its requests at once, and end its connections. The error is
// a *RefusedError for the caller's own certificate, for one that the metadata quorum or a last replica needs, and for a
// CA. So it is for a result of [DenialOf] that has expired or is not from the cluster's CAs, unless a client uses it.
func (a Admin) Deny(ctx context.Context, d Denial) error {
	return a.deny(ctx, d, &wire.ManageRequest{})
}

// CheckDenial returns the error that Deny would, and changes nothing.
func (a Admin) CheckDenial(ctx context.Context, d Denial) error {
	return a.deny(ctx, d, &wire.ManageRequest{DryRun: true})
}

func (a Admin) deny(ctx context.Context, d Denial, q *wire.ManageRequest) error {
	q.Deny = &topology.Denial{Key: d.Key, Name: d.Name}
	if a.c.core.Level() >= topology.LevelLeases {
		q.Chain = []byte(d.chain)
	}
	_, err := a.manage(ctx, q)
	return err
}

// CancelDenial gives a key its access back. It does nothing if the key is not denied.
func (a Admin) CancelDenial(ctx context.Context, key string) error {
	_, err := a.manage(ctx, &wire.ManageRequest{Allow: key})
	return err
}

// Denials lists the denied certificates, oldest first.
func (a Admin) Denials(ctx context.Context) ([]Denial, error) {
	var w wire.Status
	if err := a.c.core.Lead(ctx, wire.KindStatus, nil, &w); err != nil {
		return nil, err
	}
	return convert(w.Cluster.Denied.All(), func(d topology.Denial) Denial {
		return Denial{Key: d.Key, Name: d.Name, Time: timeOf(d.AtMs)}
	}), nil
}
