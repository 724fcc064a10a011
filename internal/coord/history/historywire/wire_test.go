package historywire

import (
	"bytes"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"gopherwood/history/change"
	"gopherwood/internal/platform/adminhttp"
	"gopherwood/zk"
)

var now = time.Date(2026, 1, 2, 14, 30, 0, 0, time.UTC)

func TestQuery(t *testing.T) {
	for _, q := range []Query{
		{Filter: change.Filter{Path: "/"}},
		{Filter: change.Filter{Path: "/a b&c", Scope: change.ScopeChildren, Op: change.OpDelete}, HasAfter: true, Sync: true},
		{Filter: change.Filter{Path: "/a", Scope: change.ScopeSubtree}, HasAfter: true, After: 1 << 60, Until: 1<<60 + 1, Wait: time.Second, Ensemble: "ab"},
		{Filter: change.Filter{Path: "/a"}, Since: now.Add(-time.Millisecond)},
		{Filter: change.Filter{Path: "/a"}, Since: Now, Sync: true},
	} {
		got, err := ParseQuery(q.Values().Encode(), now)
		if diff := cmp.Diff(q, got); err != nil || diff != "" {
			t.Errorf("%s: %v\n%s", q.Values().Encode(), err, diff)
		}
	}
	if q, err := ParseQuery("path=/a&since=2h+ago", now); err != nil || !q.Since.Equal(now.Add(-2*time.Hour)) {
		t.Errorf("a relative time: %v, %v", q.Since, err)
	}
	for raw, want := range map[string]string{
		"": "path is required", "path=a": "path:", "path=/a&path=/b": "more than once", "path=/a&recursve=1": `unknown parameter "recursve"`,
		"path=/a&recursive=yes": "must be 1 or 0", "path=/a&recursive=1&children=1": "exclude each other", "path=/a&op=remove": "one of create, delete",
		"path=/a&after=-1": "after:", "path=/a&after=0xffffffffffffffff": "too large", "path=/a&after=1&since=1m": "exclude each other",
		"path=/a&since=31": "not a time", "path=/a&until=0": "above 0", "path=/a&after=5&until=4": "below after", "path=/a&wait=30": "not a duration",
		"path=/a&wait=-1s": "not a duration", "path=/a&%zz": "query string", "path=/a&since=6M": "180d",
	} {
		if _, err := ParseQuery(raw, now); CodeOf(err) != CodeBadRequest || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", raw, err, want)
		}
	}
}

// The server that answers need not be the one whose clock stamps the writes.
func TestNowIsNotTheServersClock(t *testing.T) {
	q, queryErr := ParseQuery("path=/a&since=now", now)
	at, zxidErr := ParseZxid("time=now", now)
	before, purgeErr := ParsePurge("before=now", now)
	if err := errors.Join(queryErr, zxidErr, purgeErr); err != nil || !q.Sync {
		t.Fatalf("%+v, %v", q, err)
	}
	for _, got := range []time.Time{q.Since, at, before} {
		if got.UnixMilli() <= now.AddDate(100, 0, 0).UnixMilli() {
			t.Errorf("now is %v", got)
		}
	}
}

func samplePage() change.Page {
	node := func(data []byte, acl ...zk.ACL) *change.Node {
		n := &change.Node{Data: data, Kind: change.Persistent, ACL: acl}
		n.Stat = zk.Stat{Czxid: 1<<62 + 1, Mzxid: 1<<62 + 2, Ctime: now.UnixMilli(), Mtime: now.UnixMilli() + 1, Version: 3, Aversion: 4, DataLength: int32(len(data))}
		n.SetCounters(change.Counters{Sequence: 5, NumChildren: 2, Pzxid: 6})
		return n
	}
	odd := zk.ACL{Perms: 1 << 7, ID: zk.ID{Scheme: "digest", ID: "\xff:x"}}
	parent := &change.Parent{After: change.Counters{Sequence: 1, NumChildren: 1, Pzxid: 7}, ACL: zk.OpenACL()}
	ttl := node([]byte{})
	ttl.Kind, ttl.TTLMs, ttl.ACLMasked = change.TTL, 9, true
	return change.Page{Ensemble: "ab", After: 5, Through: 9, Last: 11, Withheld: 2, Start: &change.Interval{After: 5, Through: 11, FromMs: 1, UntilMs: 2, Reset: true},
		Transactions: []change.Transaction{
			{Zxid: 7, TimeMs: now.UnixMilli(), Cause: change.CauseClient, Author: change.Author{Session: -2, Address: "::1", Users: []string{"digest:bob"}}, Changes: []change.Change{
				{Op: change.OpCreate, Path: "/a", After: ttl, Parent: parent},
				{Op: change.OpSetData, Path: "/a", Before: node(nil, odd), After: node([]byte("<a>\n"), zk.OpenACL()...)},
				{Op: change.OpSetACL, Path: "/a", Before: node([]byte{0xff, 0}), After: &change.Node{Withheld: true}},
			}},
			{Zxid: 9, Cause: change.CauseReset, Author: change.Author{Withheld: true}},
		}}
}

func TestPage(t *testing.T) {
	for _, mediaType := range []string{JSONType, BinaryType} {
		want := samplePage()
		b, err := EncodePage(&want, mediaType)
		if err != nil {
			t.Fatal(err)
		}
		got, err := DecodePage(b, mediaType)
		if diff := cmp.Diff(want, got); err != nil || diff != "" {
			t.Errorf("%s: %v\n%s", mediaType, err, diff)
		}
		if _, err := DecodePage(b[:len(b)-2], mediaType); err == nil {
			t.Errorf("%s: a truncated page was accepted", mediaType)
		}
		want.Through = 8
		b, _ = EncodePage(&want, mediaType)
		if _, err := DecodePage(b, mediaType); err == nil {
			t.Errorf("%s: a transaction beyond through was accepted", mediaType)
		}
	}
	b, _ := EncodePage(new(samplePage()), JSONType)
	for _, want := range []string{
		`"through":"0x9"`, `"session":"0xfffffffffffffffe"`, `"time":"2026-01-02T14:30:00.000Z"`, `"czxid":"0x4000000000000001"`, `"op":"setData"`,
		`"data":""`, `"data":"<a>\n"`, `"dataBase64":"/wA="`, `"perms":"cdrwa"`, `"after":{"withheld":true}`, `"changes":[]`,
	} {
		if !bytes.Contains(b, []byte(want)) {
			t.Errorf("the JSON lacks %s: %s", want, b)
		}
	}
}

func TestErrors(t *testing.T) {
	received := func(send func(http.ResponseWriter), status int) error {
		w := httptest.NewRecorder()
		if send(w); w.Code != status {
			t.Errorf("status %d, want %d", w.Code, status)
		}
		_, err := ReadPage(w.Result())
		return err
	}
	sent := func(err error, status int) error {
		return received(func(w http.ResponseWriter) { WriteError(w, err) }, status)
	}

	gap := &change.GapError{After: 3, Intervals: []change.Interval{{After: 7, Through: 9}}}
	if got, _ := errors.AsType[*change.GapError](sent(gap, 410)); !cmp.Equal(got, gap) {
		t.Errorf("gap: %+v", got)
	}
	reset := &change.ResetError{Zxid: 8, TimeMs: 1}
	if got, _ := errors.AsType[*change.ResetError](sent(reset, 410)); !cmp.Equal(got, reset) {
		t.Errorf("reset: %+v", got)
	}
	for code, err := range map[Code]error{
		CodeOff:         sent(Errorf(CodeOff, "off"), 410),
		CodeUnsupported: received(func(w http.ResponseWriter) { http.NotFound(w, nil) }, 404),
		CodeInternal:    sent(errors.New("disk"), 500),
		CodeForbidden: received(func(w http.ResponseWriter) {
			adminhttp.WriteJSON(w, 403, map[string]string{"error": "no"})
		}, 403),
	} {
		if _, isGap := errors.AsType[*change.GapError](err); CodeOf(err) != code || isGap != (code == CodeOff || code == CodeUnsupported) {
			t.Errorf("%s: %v has code %q; a gap: %v", code, err, CodeOf(err), isGap)
		}
	}
}

func TestRevivals(t *testing.T) {
	read := func(mediaType string, batch ...change.Revival) ([]change.Revival, error) {
		b, err := EncodeRevivals(batch), error(nil)
		if mediaType == JSONType {
			b, err = json.Marshal(map[string]any{"revivals": batch})
		}
		if err != nil {
			t.Fatal(err)
		}
		return ReadRevivals(bytes.NewReader(b), mediaType)
	}
	want := []change.Revival{
		{Action: change.ActionCreate, Path: "/a", Data: []byte{0xff}, ACL: zk.OpenACL(), Kind: change.TTL, TTLMs: 1, Version: 2, Aversion: 3, Ctime: 4, Sequence: -5},
		{Action: change.ActionSetData, Path: "/b", Data: []byte{}, Guard: 1 << 60},
		{Action: change.ActionDelete, Path: "/c"},
	}
	large := change.Revival{Action: change.ActionCreate, Path: "/a", Data: bytes.Repeat([]byte("x"), change.MaxReviveBytes)}
	for _, mediaType := range []string{JSONType, BinaryType} {
		if got, err := read(mediaType, want...); err != nil || !cmp.Equal(got, want) {
			t.Errorf("%s: %v\n%s", mediaType, err, cmp.Diff(want, got))
		}
		if _, err := read(mediaType, large); CodeOf(err) != CodeTooLarge {
			t.Errorf("%s, too many bytes: %v", mediaType, err)
		}
	}
	if _, err := ReadRevivals(bytes.NewReader(EncodeRevivals(want)[:20]), BinaryType); CodeOf(err) != CodeBadRequest {
		t.Errorf("a truncated revival: %v", err)
	}
	if _, err := read(BinaryType, make([]change.Revival, change.MaxRevivals+1)...); CodeOf(err) != CodeTooLarge {
		t.Errorf("too many revivals: %v", err)
	}
	for _, body := range []string{"", "[]", `{"revival":[]}`, `{"revivals":[{"action":"move"}]}`, `{"revivals":[{}`} {
		if _, err := ReadRevivals(strings.NewReader(body), JSONType); CodeOf(err) != CodeBadRequest {
			t.Errorf("%q: %v", body, err)
		}
	}
}
