package console

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"gopherwood/client"
	"gopherwood/internal/state/tree"
	"gopherwood/internal/webui"
	"gopherwood/zk"
)

// done is what a page says after a change.
var done = map[string]string{"set": "Data saved.", "made": "Znode created.", "deleted": "Znode deleted.", "emptied": "Subtree deleted."}

// edit is what somebody wants to be done to a node.
type edit struct {
	do      string // set, make, delete or deleteall
	path    string
	name    string // of the node to be made below it; of deleteall, its own as a confirmation
	version int32
	data    []byte
	deleted int64 // by deleteall
	earlier int64 // by its earlier steps
}

// write takes a form that changes a node.
func (c *Console) write(w http.ResponseWriter, r *http.Request) {
	v := c.visit(r)
	switch {
	case !c.Write:
		c.fail(w, r, trouble{status: http.StatusForbidden, text: "The console is read-only. Start the server with --ui-write to allow changes."})
		return
	case len(v.ids) < 2 || !v.allowed:
		c.fail(w, r, trouble{status: http.StatusUnauthorized, text: "Log in first; nothing was changed."})
		return
	}
	select {
	case c.writing <- struct{}{}:
		defer func() { <-c.writing }()
	default:
		c.fail(w, r, trouble{status: http.StatusServiceUnavailable, text: "Nothing was changed: too many concurrent changes. Try again."})
		return
	}
	r.Body = http.MaxBytesReader(w, r.Body, int64(3*c.Server.Config().MaxFrame+maxForm)) // each byte may take three in a form
	ch, err := parseChange(r)
	if err == nil {
		err = ch.check(c.Server.Config().MaxFrame)
	}
	if err == nil && ch.do == "deleteall" {
		if err = checkDeleteAll(ch); err == nil { // it has its own time limits
			limits := http.NewResponseController(w)
			_, _ = limits.SetReadDeadline(time.Time{}), limits.SetWriteDeadline(time.Time{})
		}
	}
	if err == nil {
		err = c.apply(r.Context(), v, ch)
	}
	if err != nil && ch != nil && ch.deleted > 0 {
		c.Log.Info("subtree partly deleted from the console", "path", webui.Visible(ch.path), "znodes", ch.deleted, "user", v.name(), "client", r.RemoteAddr)
	}
	if errors.Is(err, errPaused) {
		c.serve(w, r, pausedPage(ch))
		return
	}
	if err != nil {
		t := explained(err)
		if ch != nil {
			if t.path = ch.path; len(ch.data) <= dataShown && utf8.Valid(ch.data) {
				t.typed = string(ch.data)
			}
		}
		c.fail(w, r, t)
		return
	}
	c.Log.Info("znode changed from the console", "what", ch.do, "path", webui.Visible(ch.path), "user", v.name(), "client", r.RemoteAddr)
	to, what := ch.path, "set"
	switch ch.do {
	case "delete":
		to, what = zk.Parent(ch.path), "deleted"
	case "deleteall":
		to, what = zk.Parent(ch.path), "emptied"
	case "make":
		to, what = zk.Join(ch.path, ch.name), "made"
	}
	webui.Redirect(w, "tree?"+url.Values{"path": {to}, "done": {what}}.Encode())
}

// parseChange takes a form apart.
func parseChange(r *http.Request) (*edit, error) {
	if err := r.ParseMultipartForm(maxForm); err != nil && !errors.Is(err, http.ErrNotMultipart) {
		return nil, trouble{status: http.StatusBadRequest, text: "Nothing was changed: incomplete form: " + err.Error()}
	}
	if r.MultipartForm != nil { // net/http removes only the files of the original request, not of a copy
		defer func() { _ = r.MultipartForm.RemoveAll() }()
	}
	ch := &edit{do: r.PostFormValue("do"), path: r.PostFormValue("path"), name: r.PostFormValue("name")}
	version, err := strconv.ParseInt(r.PostFormValue("version"), 10, 32)
	if ch.version = int32(version); ch.do != "make" && (err != nil || version < 0) {
		return nil, trouble{status: http.StatusBadRequest, text: "Nothing was changed: the znode version is missing or invalid."}
	}
	ch.earlier, _ = strconv.ParseInt(r.PostFormValue("earlier"), 10, 64) // the first step has none
	ch.data = []byte(r.PostFormValue("data"))
	if r.PostFormValue("lines") != "crlf" { // a form has them so in any case
		ch.data = []byte(strings.ReplaceAll(string(ch.data), "\r\n", "\n"))
	}
	f, header, err := r.FormFile("file")
	if err != nil || header.Size == 0 && header.Filename == "" {
		if _, there := r.PostForm["data"]; ch.do == "set" && !there {
			return nil, trouble{status: http.StatusBadRequest, text: "Nothing was changed: the form has neither data nor a file."}
		}
		return ch, nil
	}
	defer f.Close()
	ch.data, err = io.ReadAll(f)
	return ch, err
}

// check says what no server would take, which closes a connection without a word.
func (ch *edit) check(maxFrame int) error {
	if strings.Contains(ch.name, "/") || ch.do == "make" && ch.name == "" {
		return trouble{status: http.StatusBadRequest, text: "Nothing was changed: a znode name must be non-empty and contain no slash."}
	}
	path := ch.path
	if ch.do == "make" {
		path = zk.Join(path, ch.name)
	}
	if err := zk.ValidatePath(path); err != nil {
		return trouble{status: http.StatusBadRequest, text: "Nothing was changed: invalid path: " + reason(err) + "."}
	}
	if most := maxFrame - len(path) - frameRest; len(ch.data) > most {
		return trouble{status: http.StatusRequestEntityTooLarge, text: fmt.Sprintf("Nothing was changed: the data is %s and the limit is %s (jute.maxbuffer).", webui.Bytes(len(ch.data)), webui.Bytes(most))}
	}
	return nil
}

// apply does it as a client of this server who is whoever has logged in.
func (c *Console) apply(ctx context.Context, v *visit, ch *edit) error {
	connecting, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	cl, err := client.Connect(connecting, "localhost", client.Options{RequestTimeout: writeTimeout, Dial: func(context.Context, string, string) (net.Conn, error) {
		near, far := net.Pipe()
		c.Server.ServeConnAs(far, v.auth)
		return near, nil
	}})
	if err != nil {
		return err
	}
	defer cl.Close()
	switch ch.do {
	case "set":
		_, err = cl.Set(ctx, ch.path, ch.data, ch.version)
	case "delete":
		err = cl.Delete(ctx, ch.path, ch.version)
	case "deleteall":
		err = deleteAll(ctx, cl, ch, c.surveyTime, c.deleteTime)
	case "make":
		var acl []zk.ACL // of the node above, as nothing else is known of who may see it
		c.Server.Read(func(t *tree.Tree) { acl, _, _ = t.ACL(ch.path, super) })
		_, err = cl.Create(ctx, zk.Join(ch.path, ch.name), ch.data, client.CreateOptions{ACL: acl})
	default:
		err = trouble{status: http.StatusBadRequest, text: "Nothing was changed: unknown action."}
	}
	return err
}

// explained says why nothing was changed, or that it may have been.
func explained(err error) trouble {
	for code, t := range map[error]trouble{
		zk.ErrBadVersion:    {status: http.StatusConflict, text: "Nothing was changed: version conflict. Another client modified the znode; reload it and try again."},
		zk.ErrNoAuth:        {status: http.StatusForbidden, text: "Nothing was changed: permission denied by the znode's ACL."},
		zk.ErrNoNode:        {status: http.StatusNotFound, text: "Nothing was changed: the znode does not exist."},
		zk.ErrNodeExists:    {status: http.StatusConflict, text: "Nothing was changed: the znode already exists."},
		zk.ErrNotEmpty:      {status: http.StatusConflict, text: "Nothing was changed: the znode has children; delete them first."},
		zk.ErrQuotaExceeded: {status: http.StatusConflict, text: "Nothing was changed: quota exceeded."},
	} {
		if errors.Is(err, code) {
			return t
		}
	}
	if t, ok := errors.AsType[trouble](err); ok {
		return t
	}
	return trouble{status: http.StatusServiceUnavailable, text: "Outcome unknown: " + err.Error() + ". Reload the znode to see whether the change was applied."}
}
