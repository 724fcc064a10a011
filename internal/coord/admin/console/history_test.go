package console

import (
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/html"

	"gopherwood/client"
	"gopherwood/history/change"
	"gopherwood/internal/coord/history/journal"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/platform/shellword"
	"gopherwood/internal/platform/test/testenv"
	"gopherwood/zk"
)

func (r *rig) must(_ any, err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// texts are those of all elements of a name.
func (a *reply) texts(element string) (all []string) {
	walk(a.doc, func(n *html.Node) {
		if n.Type == html.ElementNode && n.Data == element {
			all = append(all, text(n))
		}
	})
	return all
}

// next is the link to the next page; "" if there is none.
func (a *reply) next() (link string) {
	walk(a.doc, func(n *html.Node) {
		if n.Type == html.ElementNode && attr(n, "rel") == "next" {
			link = attr(n, "href")
		}
	})
	return link
}

// TestHistoryPages: the pages have every change once, newest first, also if the journal's pages are small.
func TestHistoryPages(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, func(sc *server.Config, _ *Config) {
		j, err := journal.Open(journal.Options{Dir: t.TempDir(), MinFree: -1, PageBytes: 1000})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = j.Close() })
		sc.Journal = j
	})
	c := r.client(bob)
	want := []string{"v0"}
	r.Create(c, "/a", "v0", zk.ModePersistent)
	for i := 1; i < changesShown+10; i++ {
		want = slices.Insert(want, 0, fmt.Sprint("v", i))
		r.must(c.Set(t.Context(), "/a", []byte(want[0]), -1))
	}
	r.must(nil, c.Delete(t.Context(), "/a", -1))
	b := r.sites[0].browser(t)
	b.get("tree?path=/a").has(404, "its history")
	first := b.get("history?path=/a")
	first.has(200, "does not exist now", "Deleted", "digest:bob", sessionID(c.SessionID()), "version 58 → 59")
	second := b.get(first.next())
	second.has(200, "Created", "creation of the ensemble")
	if got := append(first.texts("ins"), second.texts("ins")...); !slices.Equal(got, want) || second.next() != "" {
		t.Errorf("the new values are %v, and the next page is %q", got, second.next())
	}
	b.get("history?path=/a&until=x").has(400, "Invalid zxid")
}

func TestHistoryBreaks(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, nil)
	c := r.client()
	r.Create(c, "/a", "old", zk.ModePersistent)
	r.must(nil, c.Delete(t.Context(), "/a", -1))
	h := r.sites[0].Server.History()
	r.must(h.Sync(time.Minute))
	at := h.Journal().Position()
	h.Journal().Append(journal.Batch{After: 0x100, Through: 5 << 32, Index: at.Index + 1, FromMs: at.TimeMs, TimeMs: at.TimeMs})
	b := r.sites[0].browser(t)
	for _, page := range []string{"history?path=/a", "deleted"} {
		if got := b.get(page).main(); !regexp.MustCompile(fmt.Sprintf(`Gap\..* after zxid %#x .* through 0x100 .* zxid %#x .*creation of`, at.Zxid, at.Zxid)).MatchString(got) {
			t.Errorf("%s: %s", page, got)
		}
	}
	held := []change.Interval{{After: 3, Through: 4}, {After: 5, Through: 6, Reset: true}, {After: 9, Through: 9, Reset: true}}
	for i, want := range []string{"start", "reset", "gap"} {
		if got := breakBefore(held, i).Kind; got != want {
			t.Errorf("before interval %d: %s, want %s", i, got, want)
		}
	}
}

func TestHistoryDisabled(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, func(sc *server.Config, _ *Config) { sc.Journal = nil })
	for _, page := range []string{"history?path=/", "deleted"} {
		r.sites[0].browser(t).get(page).has(200, "History is disabled")
	}
}

// TestHistorySecrets: old values, hidden names and authors are on no stranger's page, and hashes on nobody's.
func TestHistorySecrets(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, func(sc *server.Config, _ *Config) { sc.HistoryExclude = []string{"/excluded"} })
	c, ctx := r.client(bob), t.Context()
	r.Create(c, "/gone", "gold1", zk.ModePersistent, only(bob))
	r.Create(c, "/gone/gold2", "gold3", zk.ModePersistent, only(bob))
	r.must(nil, c.Delete(ctx, "/gone/gold2", -1))
	r.must(nil, c.Delete(ctx, "/gone", -1))
	r.Create(c, "/tightened", "gold4", zk.ModePersistent)
	r.must(c.SetACL(ctx, "/tightened", []zk.ACL{only(bob)}, -1))
	r.Create(r.client(), "/excluded", "platinum", zk.ModePersistent)
	_, hash, _ := strings.Cut(only(bob).ID.ID, ":")
	secrets := []string{"gold1", "gold2", "gold3", "gold4", "digest:bob", sessionID(c.SessionID())}
	for _, b := range []*browser{r.sites[0].browser(t), r.sites[0].loggedIn(t, "bob:wrong")} {
		for _, page := range []string{"history?scope=subtree", "history?path=/gone&scope=children", "history?path=/tightened", "deleted", "deleted?path=/gone"} {
			a := b.get(page)
			a.has(200, "author withheld")
			for _, secret := range append(secrets, "platinum") {
				if strings.Contains(a.Body.String(), secret) {
					t.Errorf("%s has %q", page, secret)
				}
			}
		}
		b.get("history?scope=subtree").has(200, "Withheld: you need read permission", "Some changes are hidden", "--history-exclude")
	}
	own := r.sites[0].loggedIn(t, bob).get("history?scope=subtree")
	own.has(200, secrets...)
	if strings.Contains(html.UnescapeString(own.Body.String()), hash) {
		t.Error("the page has a password hash")
	}
}

func TestDeletedPage(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, nil)
	c, ctx := r.client(), t.Context()
	var creates, tree, queue, single client.Txn
	for _, path := range []string{"/t", "/t/a", "/t/a/b", "/q"} {
		creates.Create(path, nil, client.CreateOptions{})
	}
	tree.Delete("/t/a/b", -1).Delete("/t/a", -1)
	for i := range minSiblings {
		creates.Create(fmt.Sprint("/q/", i), nil, client.CreateOptions{})
		queue.Delete(fmt.Sprint("/q/", i), -1)
	}
	for i := range deletionsShown {
		single.Create(fmt.Sprint("/s", i), nil, client.CreateOptions{}).Delete(fmt.Sprint("/s", i), -1)
	}
	r.must(c.Multi(ctx, &single))
	r.must(c.Multi(ctx, &creates))
	_, made, err := c.Get(ctx, "/t")
	r.must(nil, err)
	r.must(c.Multi(ctx, &tree))
	r.must(nil, c.Delete(ctx, "/t", -1))
	r.must(c.Multi(ctx, &queue))
	r.must(nil, c.Delete(ctx, r.Create(c, "/ephemeral", "", zk.ModeEphemeral), -1))
	r.Create(c, "/t", "", zk.ModePersistent)

	b := r.sites[0].browser(t)
	first := b.get("deleted")
	first.has(200, "5 znodes under /q", "/t with its descendants, 3 znodes a new znode has this path")
	commands := append(first.texts("pre"), b.get(first.next()).texts("pre")...)
	want := []string{
		fmt.Sprintf("gopherwood undo /q --to %#x --session %s", made.Czxid+2, sessionID(c.SessionID())),
		fmt.Sprintf("gopherwood undo /t --to %#x --session %s", made.Czxid, sessionID(c.SessionID())),
	}
	if len(commands) != deletionsShown+2 || !slices.Equal(commands[:2], want) || len(slices.Compact(slices.Sorted(slices.Values(commands)))) != len(commands) {
		t.Errorf("%d commands, want %q first: %q", len(commands), want, commands)
	}
	if got := b.get("deleted?go=t").texts("pre"); !slices.Equal(got, want[1:]) {
		t.Errorf("below /t: %q", got)
	}
}

func TestDeletedEntriesSayWhatTheyLeaveOut(t *testing.T) {
	const start = 1_700_000_000_000
	var d deletes
	for zxid, del := range slices.Backward([]struct {
		path   string
		timeMs int64
	}{{"/app/a", start + 1000}, {"/other", start + 100_000}, {"/app", start + 200_000}}) {
		d.take(&change.Transaction{Zxid: int64(zxid + 1), TimeMs: del.timeMs, Author: change.Author{Session: 7},
			Changes: []change.Change{{Op: change.OpDelete, Path: del.path, Before: &change.Node{}}}})
	}
	d.cross(breakView{Kind: "start", Until: time.UnixMilli(start)})
	var got []string
	for i, e := range d.entries[:3] {
		e.noteOmissions(d.entries[i+1:])
		got = append(got, fmt.Sprint(e.Path, " ", e.LeftOut, " ", e.Truncated))
	}
	if want := []string{"/app 1 false", "/other 0 false", "/app/a 0 true"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestShellWord lets a shell read the words.
func TestShellWord(t *testing.T) {
	paths := []string{"/plain", "/a b", "/it's", "/$(echo x)`echo y`", `/back\slash`, "/*", "/größe", "/a\u202eb'1\\$x", "/a\u00a01"}
	script := `printf '%s\n'`
	for _, path := range paths {
		script += " " + shellword.Quote(path)
	}
	if strings.ContainsAny(script, "\u202e\u00a0") {
		t.Errorf("invisible characters in %q", script)
	}
	testenv.NeedProgram(t, "bash")
	if got, err := exec.Command("bash", "-c", script).Output(); err != nil || string(got) != strings.Join(paths, "\n")+"\n" {
		t.Errorf("%s gave %q, %v", script, got, err)
	}
}

func TestDiffs(t *testing.T) {
	deep := strings.Repeat("[", 5000) + strings.Repeat("]", 5000)
	zeros := strings.Repeat("\x00", 1000)
	for name, c := range map[string]struct{ before, after, want string }{
		"lines":            {"a\nb\n", "a\nc\n", "[{same a} {del b} {ins c}] []"},
		"no final newline": {"a", "b", "[{del a} {ins b}] []"},
		"only a newline":   {"a", "a\n", "{hunk No newline"},
		"JSON":             {`{"a":1,"b":2}`, `{"a":1,"b":3}`, `{del   "b": 2} {ins   "b": 3}`},
		"JSON spacing":     {`{"a":1}`, `{"a": 1}`, `[{del {"a":1}} {ins {"a": 1}}]`},
		"deep JSON":        {"", deep, "more)}] []"},
		"binary":           {zeros + "a", zeros + "b", "{ins 000003e0  00 00 00 00 00 00 00 00  62"},
		"invisible":        {"a", "a\u202e\r", `{ins a\u{202e}\x0d}`},
		"many lines":       {"", strings.Repeat("x\n", 1000), "The rest is not shown"},
		"huge":             {"", strings.Repeat("x", 2<<20), "[{hunk "},
		"same":             {"a", "a", "[] [The same data"},
	} {
		v := changeOf(&change.Change{Op: change.OpSetData, Before: &change.Node{Data: []byte(c.before)}, After: &change.Node{Data: []byte(c.after)}})
		if got := fmt.Sprint(v.Lines, v.Notes); !strings.Contains(got, c.want) || len(got) > 2*lineBytesShown {
			t.Errorf("%s: %.3000s, want %s", name, got, c.want)
		}
	}
}
