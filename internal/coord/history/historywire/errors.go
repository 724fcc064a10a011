package historywire

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"

	"gopherwood/history/change"
	"gopherwood/internal/platform/adminhttp"
)

// Code is the kind of an Error, for programs.
type Code string

// The codes.
const (
	CodeBadRequest       Code = "badRequest"       // a parameter or a revival is invalid
	CodeUnauthenticated  Code = "unauthenticated"  // credentials are wrong, or required
	CodeForbidden        Code = "forbidden"        // the identities lack a permission
	CodeUnsupported      Code = "unsupported"      // the server is of an older release; counts as a gap
	CodeOff              Code = "off"              // the server records no history; counts as a gap
	CodeGap              Code = "gap"              // see change.GapError
	CodeReset            Code = "reset"            // see change.ResetError
	CodeClock            Code = "clock"            // see change.ClockError
	CodeAhead            Code = "ahead"            // the cursor is beyond the ensemble's last zxid, even after a read barrier
	CodeNeedsLevel       Code = "needsLevel"       // nothing was revived; repeat with raiseLevel
	CodeLevelUnsupported Code = "levelUnsupported" // nothing was revived; a member is down or of an older release
	CodeMigrating        Code = "migrating"        // nothing was revived; see change.ReviveMigrating
	CodeTooLarge         Code = "tooLarge"         // the batch exceeds a limit
	CodeBusy             Code = "busy"             // too many requests; nothing was done. Try later or elsewhere
	CodeUnavailable      Code = "unavailable"      // no quorum, or shutting down; nothing was done. Try another server
	CodeOutcomeUnknown   Code = "outcomeUnknown"   // the batch may or may not be applied
	CodeInternal         Code = "internal"         // any other failure of this server
)

var statusOf = map[Code]int{
	CodeBadRequest: http.StatusBadRequest, CodeUnauthenticated: http.StatusUnauthorized, CodeForbidden: http.StatusForbidden,
	CodeUnsupported: http.StatusNotFound, CodeOff: http.StatusGone, CodeGap: http.StatusGone, CodeReset: http.StatusGone,
	CodeAhead: http.StatusConflict, CodeNeedsLevel: http.StatusConflict, CodeLevelUnsupported: http.StatusConflict,
	CodeMigrating: http.StatusConflict, CodeTooLarge: http.StatusRequestEntityTooLarge, CodeBusy: http.StatusTooManyRequests,
	CodeUnavailable: http.StatusServiceUnavailable, CodeOutcomeUnknown: http.StatusGatewayTimeout,
	CodeClock: http.StatusConflict, CodeInternal: http.StatusInternalServerError,
}

// impliedCodes are for answers without a code: from the admin port's guard, an older server, or a proxy.
var impliedCodes = map[int]Code{
	http.StatusBadRequest: CodeBadRequest, http.StatusUnauthorized: CodeUnauthenticated, http.StatusForbidden: CodeForbidden,
	http.StatusNotFound: CodeUnsupported, http.StatusRequestEntityTooLarge: CodeTooLarge, http.StatusTooManyRequests: CodeBusy,
	http.StatusServiceUnavailable: CodeUnavailable,
}

// Error is a refusal, and the body that carries it. With CodeGap, CodeOff and CodeUnsupported it wraps a
// *change.GapError, with CodeReset a *change.ResetError, and with CodeClock a *change.ClockError.
type Error struct {
	Text      string            `json:"error"`
	Code      Code              `json:"code"`
	Ensemble  string            `json:"ensemble,omitempty"`  // the server's, with CodeGap, CodeReset and CodeAhead
	After     change.Hex        `json:"after,omitzero"`      // CodeGap: the cursor. CodeClock: the earliest zxid that the time may stand for
	Time      change.Millis     `json:"time,omitzero"`       // CodeGap, CodeClock: the time asked for. CodeReset: that of the reset
	Zxid      change.Hex        `json:"zxid,omitzero"`       // CodeReset: where the new history begins. CodeAhead: the last zxid. CodeClock: the latest
	Intervals []change.Interval `json:"intervals,omitempty"` // CodeGap: what the server has
}

// Errorf returns an Error with a code and a text.
func Errorf(code Code, format string, args ...any) *Error {
	return &Error{Code: code, Text: fmt.Sprintf(format, args...)}
}

// Error is the text.
func (e *Error) Error() string { return e.Text }

// Unwrap returns the gap, the reset or the clock error, if it is one.
func (e *Error) Unwrap() error {
	switch e.Code {
	case CodeGap, CodeOff, CodeUnsupported:
		return &change.GapError{After: int64(e.After), TimeMs: int64(e.Time), Intervals: e.Intervals}
	case CodeReset:
		return &change.ResetError{Zxid: int64(e.Zxid), TimeMs: int64(e.Time)}
	case CodeClock:
		return &change.ClockError{TimeMs: int64(e.Time), After: int64(e.After), Through: int64(e.Zxid)}
	}
	return nil
}

// Status is the HTTP status that goes with the code.
func (e *Error) Status() int { return cmp.Or(statusOf[e.Code], http.StatusInternalServerError) }

// CodeOf returns the code of the *Error in err's chain, or "" if there is none, as for a network error.
func CodeOf(err error) Code {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Code
	}
	return ""
}

// ErrorOf converts any error to what a server sends.
func ErrorOf(err error) *Error {
	if e, ok := errors.AsType[*Error](err); ok {
		return e
	}
	if gap, ok := errors.AsType[*change.GapError](err); ok {
		return &Error{Text: err.Error(), Code: CodeGap, After: change.Hex(gap.After), Time: change.Millis(gap.TimeMs), Intervals: gap.Intervals}
	}
	if reset, ok := errors.AsType[*change.ResetError](err); ok {
		return &Error{Text: err.Error(), Code: CodeReset, Zxid: change.Hex(reset.Zxid), Time: change.Millis(reset.TimeMs)}
	}
	if clock, ok := errors.AsType[*change.ClockError](err); ok {
		return &Error{Text: err.Error(), Code: CodeClock, Time: change.Millis(clock.TimeMs), After: change.Hex(clock.After), Zxid: change.Hex(clock.Through)}
	}
	return &Error{Text: err.Error(), Code: CodeInternal}
}

// WriteError sends a refusal.
func WriteError(w http.ResponseWriter, err error) {
	e := ErrorOf(err)
	if e.Code == CodeBusy || e.Code == CodeUnavailable {
		w.Header().Set("Retry-After", "1")
	}
	adminhttp.WriteJSON(w, e.Status(), e)
}

func readError(r *http.Response) *Error {
	e := new(Error)
	b, _ := io.ReadAll(io.LimitReader(r.Body, maxAnswerBytes)) // without a body, the status says enough
	if json.Unmarshal(b, e) != nil || e.Text == "" {
		*e = Error{Text: fmt.Sprintf("HTTP status %d: %.200q", r.StatusCode, b)}
	}
	if e.Code != "" {
		return e
	}
	switch e.Code = impliedCodes[r.StatusCode]; e.Code {
	case "":
		e.Code = CodeInternal
	case CodeUnsupported:
		e.Text = "the server has no history routes: it runs an older release, or this is not its admin port"
	}
	return e
}
