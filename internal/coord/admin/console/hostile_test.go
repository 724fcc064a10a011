package console

import (
	"encoding/json"
	"fmt"
	"mime"
	"net/url"
	"strings"
	"testing"
	"unicode"

	"golang.org/x/net/html"

	"gopherwood/client"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/internal/platform/webui"
	"gopherwood/zk"
)

// hostile are texts that would do something on a page if they weren't kept as text.
var hostile = map[string]string{
	"plain":     "plain", // what the others are compared with
	"markup":    `<script>alert(1)</script><img src=x onerror=alert(1)>`,
	"quotes":    `" onmouseover="alert(1)" '><b x='`,
	"address":   `javascript:alert(1)`,
	"template":  `{{.Config}}{{template "frame"}}`,
	"closing":   `</pre></textarea></title></main><main>`,
	"comment":   `<!--><![CDATA[<b>]]>-->`,
	"entity":    `&lt;b&gt;&#60;b&#62;&quot;`,
	"query":     `a&as=hex#x?y=%3Cb%3E+%`,
	"newlines":  "a\n<b>\r\n\r<i>\tb",
	"zero":      "a\x00<b>\x00",
	"no text":   "a\xff\xfe\xc3<b>\xe2\x80",
	"backwards": "a\u202e<b>\u2066cod.exe\u200b",
	"long":      strings.Repeat("<", 1000),
	"dots":      `..\..\x`,
}

// skeleton is a page without its texts: elements, and the names of their attributes. What depends on the form of a
// node's data is left out.
func skeleton(n *html.Node) string {
	var b strings.Builder
	var add func(*html.Node)
	add = func(n *html.Node) {
		switch {
		case n.Type == html.CommentNode:
			b.WriteString("!")
		case n.Type == html.ElementNode && attr(n, "class") == "tabs":
			return
		case n.Type == html.ElementNode:
			b.WriteString("<" + n.Data)
			for _, a := range n.Attr {
				b.WriteString(" " + a.Key)
			}
		}
		for c := n.FirstChild; c != nil; c = c.NextSibling {
			add(c)
		}
		if n.Type == html.ElementNode {
			b.WriteString(">")
		}
	}
	add(n)
	return b.String()
}

// difference is where two texts part.
func difference(got, want string) string {
	at := 0
	for at < min(len(got), len(want)) && got[at] == want[at] {
		at++
	}
	return fmt.Sprintf("%.200q, want %.200q", got[at:], want[at:])
}

// harmless fails the test if a page has something that could do or hide something.
func (a *reply) harmless(what string) {
	a.t.Helper()
	walk(a.doc, func(n *html.Node) {
		if n.Type == html.TextNode {
			if at := strings.IndexFunc(n.Data, func(r rune) bool {
				return !unicode.IsGraphic(r) && !strings.ContainsRune("\r\n\t", r) || r == unicode.ReplacementChar
			}); at >= 0 {
				a.t.Errorf("%s: %.100q is shown", what, n.Data[at:])
			}
		}
		for _, at := range n.Attr {
			if at.Key == "href" || at.Key == "src" || at.Key == "action" {
				if u, err := url.Parse(at.Val); err != nil || u.IsAbs() || u.Host != "" || strings.HasPrefix(at.Val, "/") {
					a.t.Errorf("%s: %s leads to %.200q, %v", what, n.Data, at.Val, err)
				}
			}
		}
	})
}

// TestStoredTextStaysText: whatever somebody stores, or has in a link, a page has the elements and attributes that it
// has with a harmless text, and shows it.
func TestStoredTextStaysText(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, nil)
	c := r.client()
	var txn client.Txn // all at once, as each commit waits for the disk
	create := func(path, data string) { txn.Create(path, []byte(data), client.CreateOptions{}) }
	for _, path := range []string{"/names", "/data", "/locks", "/services", "/services/web"} {
		create(path, "")
	}
	asName := func(text string) string { return strings.ReplaceAll(text, "/", "|") }
	holders, sessions := map[string]*client.Client{}, map[string]int64{}
	for name, text := range hostile {
		create("/data/"+name, text)
		create("/services/"+name, "")
		for _, service := range []string{"web", name} {
			for id, address := range map[string]string{"good": "192.0.2.7", "bad": text + " !"} {
				record, err := json.Marshal(map[string]any{"name": text, "id": text, "address": address, "port": 80, "labels": []string{"t" + text}})
				if err != nil {
					t.Fatal(err)
				}
				create("/services/"+service+"/"+id+"-"+name, string(record))
			}
		}
		if text = asName(text); zk.ValidatePath("/"+text) == nil { // else no node can be called so
			create("/names/"+text, "x")
			create("/locks/"+text, "")
			one := r.client()
			holders[name], sessions[name] = one, one.SessionID()
		}
	}
	if _, err := c.Multi(t.Context(), &txn); err != nil {
		t.Fatal(err)
	}
	for name, one := range holders {
		text := asName(hostile[name])
		r.Create(one, "/locks/"+text+"/"+text+"-lock-", hostile[name], zk.ModeEphemeralSequential)
		if _, _, _, err := one.GetW(t.Context(), "/names/"+text); err != nil {
			t.Fatal(err)
		}
	}
	if len(sessions) < 9 {
		t.Errorf("only %d texts can be names", len(sessions))
	}
	b := r.sites[0].browser(t)
	poll.Until(r.t, "locks and services are known", func() bool {
		return strings.Contains(b.get("locks").main(), fmt.Sprintf("elections %d ", len(sessions))) && r.sites[0].pages.Names.Account().Nodes == 2+5*len(hostile)
	})

	// each value's page is like the plain one's
	q := url.QueryEscape
	for place, link := range map[string]func(name, text string) string{
		"a node's page":       func(_, text string) string { return "tree?path=" + q("/names/"+asName(text)) },
		"data as they are":    func(name, _ string) string { return "tree?path=" + q("/data/"+name) },
		"data as text":        func(name, _ string) string { return "tree?as=text&path=" + q("/data/"+name) },
		"data unescaped":      func(name, _ string) string { return "tree?as=unescaped&path=" + q("/data/"+name) },
		"data as hex":         func(name, _ string) string { return "tree?as=hex&path=" + q("/data/"+name) },
		"a lock's page":       func(_, text string) string { return "locks?path=" + q("/locks/"+asName(text)) },
		"a session's page":    func(name, _ string) string { return fmt.Sprintf("clients?session=0x%x", sessions[name]) },
		"a node's history":    func(_, text string) string { return "history?path=" + q("/names/"+asName(text)) },
		"no history":          func(_, text string) string { return "history?path=" + q("x"+text) },
		"no node":             func(_, text string) string { return "tree?path=" + q("/none"+text) },
		"no path":             func(_, text string) string { return "tree?path=" + q("x"+text) },
		"no lock":             func(_, text string) string { return "locks?path=" + q("x"+text) },
		"no service":          func(_, text string) string { return "names?service=" + q("x"+text) },
		"no session":          func(_, text string) string { return "clients?session=" + q("x"+text) },
		"no page":             func(_, text string) string { return "x" + url.PathEscape(text) },
		"a child to be found": func(_, text string) string { return "tree?path=/names&find=" + q("#"+text) },
		"a lock to be found":  func(_, text string) string { return "locks?find=" + q("#"+text) },
		"where to go back":    func(_, text string) string { return "login?back=" + q("./"+text) },
		"what is done": func(_, text string) string {
			return "tree?path=/names/plain&done=" + q(text) + "&after=" + q(text) + "&as=" + q(text)
		},
	} {
		want := skeleton(b.get(link("plain", "plain")).doc)
		for name, text := range hostile {
			if sessions[name] == 0 && (place == "no node" || place == "a node's page" || place == "a node's history" || place == "a lock's page" || place == "a session's page") {
				continue
			}
			a := b.get(link(name, text))
			a.harmless(place + ", " + name)
			if got := skeleton(a.doc); got != want {
				t.Errorf("%s with %s has other elements: %s", place, name, difference(got, want))
			}
		}
	}

	// so is each row of a list
	for _, list := range []string{"tree?path=/names", "tree?path=/data", "locks", "names", "names?service=web", "clients"} {
		a := b.get(list)
		a.harmless(list)
		rows := map[string]string{}
		walk(a.doc, func(n *html.Node) {
			if n.Type == html.ElementNode && n.Data == "tr" && n.Parent.Data == "tbody" {
				rows[skeleton(n)] = text(n)
			}
		})
		if len(rows) != 1 {
			t.Errorf("%s has rows of %d kinds: %q", list, len(rows), rows)
		}
	}
	for name := range sessions {
		b.get("tree?path=/names").has(200, strings.Join(strings.Fields(webui.Name(asName(hostile[name]))), " "))
	}

	b.get("history?path=/data&scope=subtree").harmless("old values")

	// who logs in may call himself anything
	plain := r.sites[0].loggedIn(t, "plain:x")
	for name, text := range hostile {
		if strings.Contains(text, ":") {
			continue
		}
		user := r.sites[0].loggedIn(t, text+":x")
		// The overview's tables change by themselves, so a difference counts only if it lasts.
		poll.Options{}.NoError(t, "the user "+name+" gets the plain user's page", func() error {
			want, a := skeleton(plain.get("").doc), user.get("")
			a.harmless("the user " + name)
			if got := skeleton(a.doc); got != want {
				return fmt.Errorf("it differs: %s", difference(got, want))
			}
			return nil
		})
	}
}

// TestDownload: the very bytes, as a file that no browser shows.
func TestDownload(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, nil)
	c := r.client()
	b := r.sites[0].browser(t)
	for name, text := range hostile {
		node := "/" + strings.ReplaceAll(text, "/", "|")
		if zk.ValidatePath(node) != nil {
			node = "/" + name
		}
		if _, err := c.Create(t.Context(), node, []byte(text), client.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
		a := b.get("data?path=" + url.QueryEscape(node))
		if a.Code != 200 || a.Body.String() != text {
			t.Errorf("%s: %d %.100q, want %.100q", name, a.Code, a.Body, text)
		}
		kind, as := a.Header().Get("Content-Type"), a.Header().Get("Content-Disposition")
		disposition, params, err := mime.ParseMediaType(as)
		if err != nil || kind != "application/octet-stream" || disposition != "attachment" ||
			params["filename"] != node[1:] {
			t.Errorf("%s: %s, %q", name, kind, as)
		}
	}
	for _, path := range []string{"", "x", "/none", "/plain/", "/\x00"} {
		b.get("data?path="+url.QueryEscape(path)).has(404, "does not exist")
	}
}
