package console

import (
	"bytes"
	"errors"
	"log/slog"
	"maps"
	"mime/multipart"
	"slices"
	"strings"
	"testing"

	"gopherwood/internal/coord/server"
	"gopherwood/internal/coord/server/audit"
	"gopherwood/zk"
)

// save sends the form of a node's page as a browser does: in parts, with every end of a line as \r\n. file is the
// content of a file; nil: none was chosen.
func (b *browser) save(fields map[string]string, file []byte) *reply {
	b.t.Helper()
	var body bytes.Buffer
	w := multipart.NewWriter(&body)
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		value := strings.ReplaceAll(strings.ReplaceAll(fields[name], "\r\n", "\n"), "\n", "\r\n")
		if err := w.WriteField(name, value); err != nil {
			b.t.Fatal(err)
		}
	}
	name := "some.bin"
	if file == nil {
		name = ""
	}
	part, err := w.CreateFormFile("file", name)
	if err == nil {
		_, err = part.Write(file)
	}
	if err = errors.Join(err, w.Close()); err != nil {
		b.t.Fatal(err)
	}
	return b.do("POST", "write", w.FormDataContentType(), &body)
}

// write posts a form about the node that is now at its path.
func (b *browser) write(fields ...string) *reply {
	b.t.Helper()
	if i := slices.Index(fields, "path"); i >= 0 {
		czxid := b.get(nodeLink(fields[i+1])).input("czxid")
		fields = append([]string{"czxid", czxid}, fields...)
	}
	return b.post("write", fields...)
}

// form is what a node's page has in the form that changes its data.
func (a *reply) form() map[string]string {
	fields := map[string]string{"do": "set", "path": a.input("path"), "version": a.input("version"), "lines": a.input("lines")}
	fields["czxid"] = a.input("czxid")
	if area := a.first("textarea"); area != nil {
		if fields["data"] = ""; area.FirstChild != nil {
			fields["data"] = area.FirstChild.Data
		}
	}
	return fields
}

// TestWriteIsOff: nobody changes anything unless the server allows it, and then only who is logged in.
func TestWriteIsOff(t *testing.T) {
	t.Parallel()
	for _, allowed := range []bool{false, true} {
		r := newRig(t, 1, func(_ *server.Config, c *Config) { c.Write = allowed })
		r.Create(r.client(), "/a", "old", zk.ModePersistent)
		b, code := r.sites[0].browser(t), 401
		if !allowed {
			b, code = r.sites[0].loggedIn(t, bob), 403
		}
		if a := b.get("tree?path=/a"); strings.Contains(a.Body.String(), `action="write"`) {
			t.Errorf("writing allowed %v: there is a form", allowed)
		}
		for _, do := range []string{"set", "make", "delete"} {
			b.write("do", do, "path", "/a", "name", "b", "version", "0", "data", "my text").has(code, "my text")
		}
		b.get("tree?path=/a").has(200, "old", "Children 0")
	}
}

// TestWrite changes nodes by the forms, and by what others may send.
func TestWrite(t *testing.T) {
	t.Parallel()
	var lines bytes.Buffer // read when the log is closed
	log := audit.New(&lines, slog.New(slog.DiscardHandler))
	r := newRig(t, 1, func(sc *server.Config, c *Config) { sc.Audit, c.Write = log, true })
	c := r.client("alice:x")
	r.Create(c, "/a", "old", zk.ModePersistent)
	r.Create(c, "/brief", "", zk.ModeEphemeral)
	r.Create(c, "/hers", "old", zk.ModePersistent, only("alice:x"), zk.ACL{Perms: zk.PermRead, ID: zk.WorldAnyone})
	b := r.sites[0].loggedIn(t, bob)
	for _, tc := range []struct {
		name   string
		fields []string
		code   int
		told   string
	}{
		{"set", []string{"do", "set", "path", "/a", "version", "0", "data", "new"}, 303, ""},
		{"set it twice", []string{"do", "set", "path", "/a", "version", "0", "data", "new"}, 303, ""},
		{"set an old version", []string{"do", "set", "path", "/a", "version", "0", "data", "newer"}, 409, "version conflict"},
		{"set any version", []string{"do", "set", "path", "/a", "version", "-1", "data", "newer"}, 400, "version"},
		{"set no version", []string{"do", "set", "path", "/a", "data", "newer"}, 400, "version"},
		{"set nothing", []string{"do", "set", "path", "/a", "version", "1"}, 400, "neither data nor a file"},
		{"set no node", []string{"do", "set", "path", "/none", "version", "0", "data", "new"}, 404, "does not exist"},
		{"set hers", []string{"do", "set", "path", "/hers", "version", "0", "data", "new"}, 403, "ACL"},
		{"make", []string{"do", "make", "path", "/a", "name", "b <i>", "data", "child"}, 303, ""},
		{"make it again", []string{"do", "make", "path", "/a", "name", "b <i>"}, 409, "already exists"},
		{"make without a name", []string{"do", "make", "path", "/a"}, 400, "name"},
		{"make two", []string{"do", "make", "path", "/a", "name", "c/d"}, 400, "name"},
		{"make below hers", []string{"do", "make", "path", "/hers", "name", "b"}, 403, "ACL"},
		{"make below an ephemeral", []string{"do", "make", "path", "/brief", "name", "b"}, 409, "cannot have children"},
		{"make in the root", []string{"do", "make", "path", "/", "name", "b"}, 303, ""},
		{"delete what has children", []string{"do", "delete", "path", "/a", "version", "1"}, 409, "children"},
		{"delete no version", []string{"do", "delete", "path", "/a/b <i>"}, 400, "version"},
		{"delete an old version", []string{"do", "delete", "path", "/a/b <i>", "version", "7"}, 409, "version conflict"},
		{"delete", []string{"do", "delete", "path", "/a/b <i>", "version", "0"}, 303, ""},
		{"set too much", []string{"do", "set", "path", "/a", "version", "1", "data", strings.Repeat("a", 1<<20)}, 413, "jute.maxbuffer"},
		{"set no path", []string{"do", "set", "path", "a//b", "version", "1", "data", ""}, 400, "invalid path"},
		{"do something else", []string{"do", "burn", "path", "/a", "version", "1"}, 400, "unknown action"},
		{"do nothing", nil, 400, "Nothing was changed"},
	} {
		a := b.write(tc.fields...)
		if a.Code != tc.code {
			t.Errorf("%s: %d %s", tc.name, a.Code, a.main())
		}
		if tc.code != 303 {
			a.has(tc.code, "Nothing was changed", tc.told)
		} else if to := b.get(a.Header().Get("Location")); to.Code != 200 || to.first("main") == nil || !strings.Contains(to.Body.String(), `role="status"`) {
			t.Errorf("%s leads to %s: %d %s", tc.name, a.Header().Get("Location"), to.Code, to.main())
		}
	}
	b.get("tree?path=/a").has(200, "new", "Children 0")
	b.get("tree?path=/hers").has(200, "old", "Children 0")
	r.Create(c, "/mine", "", zk.ModePersistent, only(bob))
	b.write("do", "make", "path", "/mine", "name", "too").has(303)
	r.sites[0].browser(t).get("tree?path=/mine/too").has(403) // as the node above it
	_ = log.Close()
	for _, want := range []string{"user=192.0.2.1,bob\tip=192.0.2.1\t", "operation=setData", "znode=/a", "operation=delete"} {
		if !strings.Contains(lines.String(), want) {
			t.Errorf("the audit log lacks %s:\n%s", want, lines.String())
		}
	}
}

// TestSaveUnchanged: who opens the form and saves it leaves the data as they were, to the byte.
func TestSaveUnchanged(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, func(_ *server.Config, c *Config) { c.Write = true })
	c := r.client()
	b := r.sites[0].loggedIn(t, bob)
	for name, data := range map[string]string{
		"unix": "a\nb\n", "windows": "a\r\nb\r\n", "one": "a", "first": "\na", "firsts": "\n\n\na", "blank": " a\t\n", "markup": "</textarea><b>&amp;\"'", "empty": "", "wide": "ä – 語",
		"spaces": "山田\u3000太郎\u00a0!", "joined": "می\u200cروم 👩\u200d💻", "backwards": "\ufeffa\u202eb\ufffd",
	} {
		r.Create(c, "/"+name, data, zk.ModePersistent)
		page := b.get("tree?path=/" + name)
		fields := page.form()
		if a := b.save(fields, nil); a.Code != 303 {
			t.Errorf("%s: %d %s", name, a.Code, a.main())
		}
		if got := b.get("data?path=/" + name).Body.String(); got != data {
			t.Errorf("%s was %q, and is %q", name, data, got)
		}
		if b.get("tree?path=/"+name).input("version") != "1" {
			t.Errorf("%s: the version did not change", name)
		}
	}
	for name, data := range map[string]string{"mixed": "a\r\nb\nc", "bare": "a\rb", "bytes": "a\xff", "zero": "a\x00b", "long": strings.Repeat("a", dataShown+1)} {
		r.Create(c, "/"+name, data, zk.ModePersistent)
		page := b.get("tree?path=/" + name)
		if got := page.form()["data"]; strings.Contains(page.main(), "Edit data") && got != "" {
			t.Errorf("%s can't come back from a form, and is in one: %.100q", name, got)
		}
	}
}

// TestSaveFile: a file gets into a node as it is, unless the text beside it was edited.
func TestSaveFile(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, func(_ *server.Config, c *Config) { c.Write = true })
	r.Create(r.client(), "/a", "old", zk.ModePersistent)
	b := r.sites[0].loggedIn(t, bob)
	every := make([]byte, 256)
	for i := range every {
		every[i] = byte(i)
	}
	for name, data := range map[string][]byte{"any bytes": every, "lines": []byte("a\r\nb\nc\r"), "none": {}, "a megabyte": bytes.Repeat([]byte("\x00\xff\r\n"), 250_000)} {
		fields := b.get("tree?path=/a").form()
		if a := b.save(fields, data); a.Code != 303 {
			t.Errorf("%s: %d %s", name, a.Code, a.main())
		}
		if got := b.get("data?path=/a").Body.Bytes(); !bytes.Equal(got, data) {
			t.Errorf("%s: %d bytes became %d", name, len(data), len(got))
		}
	}
	czxid := b.get("tree?path=/a").input("czxid")
	a := b.save(map[string]string{"do": "make", "path": "/a", "czxid": czxid, "name": "b"}, every)
	if got := b.get("data?path=/a/b").Body.Bytes(); a.Code != 303 || !bytes.Equal(got, every) {
		t.Errorf("a node made of a file: %d, %q", a.Code, got)
	}
}

// TestConflict: whoever was too slow gets back what he has typed.
func TestConflict(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, func(_ *server.Config, c *Config) { c.Write = true })
	r.Create(r.client(), "/a", "old", zk.ModePersistent)
	b := r.sites[0].loggedIn(t, bob)
	b.write("do", "set", "path", "/a", "version", "0", "data", "theirs")
	b.write("do", "set", "path", "/a", "version", "0", "data", "mine, <b>at length</b>").
		has(409, "version conflict", "mine, <b>at length</b>")
	b.get("tree?path=/a").has(200, "theirs")
}

// TestTextAndFile: a file does not silently replace edited text.
func TestTextAndFile(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, func(_ *server.Config, c *Config) { c.Write = true })
	r.Create(r.client(), "/a", "old\r\n", zk.ModePersistent)
	b := r.sites[0].loggedIn(t, bob)
	untouched := b.get("tree?path=/a").form()
	edited := maps.Clone(untouched)
	edited["data"] = "typed later"
	b.save(edited, []byte("file")).has(400, "both edited text and a file", "typed later")
	b.get("tree?path=/a").has(200, "old")
	b.save(untouched, []byte("file")).has(303)
}

// TestRecreated: no form changes a later node at the same path, although its version is the same.
func TestRecreated(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, func(_ *server.Config, c *Config) { c.Write = true })
	c, b := r.client(), r.sites[0].loggedIn(t, bob)
	r.Create(c, "/a", "old", zk.ModePersistent)
	fields := b.get("tree?path=/a").form()
	if err := c.Delete(t.Context(), "/a", 0); err != nil {
		t.Fatal(err)
	}
	r.Create(c, "/a", "theirs", zk.ModePersistent)
	b.save(fields, []byte("file")).has(409, "version conflict")
	for _, do := range []string{"set", "make", "delete", "deleteall"} {
		fields["do"], fields["name"], fields["data"] = do, "a", "mine"
		b.save(fields, nil).has(409, "version conflict", "mine")
	}
	b.get("tree?path=/a").has(200, "theirs", "Children 0")
}

// TestStrangerNotice: the notice ends when an ACL names the user.
func TestStrangerNotice(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, nil)
	b := r.sites[0].loggedIn(t, bob)
	b.get("tree").has(200, "No ACL matches")
	r.Create(r.client(bob), "/mine", "", zk.ModePersistent, only(bob))
	if page := text(b.get("tree").doc); strings.Contains(page, "No ACL matches") {
		t.Error(page)
	}
}
