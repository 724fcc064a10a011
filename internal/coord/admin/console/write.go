package console

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"time"

	"golang.org/x/text/unicode/norm"

	"gopherwood/client"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/webui"
	"gopherwood/zk"
)

// edit is what somebody wants to be done to a node.
type edit struct {
	do      string // set, make, delete or deleteall
	path    string
	name    string // of the node to be made below it; of deleteall, its own as a confirmation
	version int32
	czxid   int64 // tells the node from a later one at its path
	data    []byte
	text    []byte // of the editor, if data is from a file
	deleted int64  // by deleteall
	earlier int64  // by its earlier steps
}

// write takes a form that changes a node. If that fails, the answer has the text that was typed.
func (c *Console) write(w http.ResponseWriter, r *http.Request) {
	v, ch := c.visit(r), &edit{}
	err := c.perform(w, v, ch)
	log := c.Log.With("path", webui.Visible(ch.path), "user", v.name(), "client", r.RemoteAddr)
	if err != nil && ch.deleted > 0 {
		log.Info("subtree partly deleted from the console", "znodes", ch.deleted)
	}
	switch {
	case errors.Is(err, errPaused):
		view := map[string]any{"Path": ch.path, "Name": ch.name, "Version": ch.version, "Czxid": ch.czxid}
		view["Total"] = ch.earlier + ch.deleted
		c.answer(w, r, fixedPage("deleting", view, nil), http.StatusOK)
	case err != nil:
		r.Body = http.MaxBytesReader(w, r.Body, dataShown+maxForm) // the form of a refused request is still unread
		t := explained(err)
		t.Path, t.Typed = ch.path, strings.ToValidUTF8(r.PostFormValue("data"), "\ufffd")
		c.fail(w, r, t)
	default:
		log.Info("znode changed from the console", "what", ch.do)
		to := map[string]string{"set": ch.path, "make": zk.Join(ch.path, ch.name)}[ch.do]
		webui.Redirect(w, nodeLink(cmp.Or(to, zk.Parent(ch.path)))+"&done="+ch.do)
	}
}

// perform reads the form into ch and applies it, if the visitor may.
func (c *Console) perform(w http.ResponseWriter, v *visit, ch *edit) error {
	switch {
	case !c.Write:
		return trouble{status: http.StatusForbidden, Text: "The console is read-only. Start the server with --ui-write to allow changes."}
	case len(v.ids) < 2 || v.refusal != nil:
		return unchanged(http.StatusUnauthorized, "you are not logged in")
	}
	select {
	case c.writing <- struct{}{}:
		defer func() { <-c.writing }()
	default:
		return unchanged(http.StatusServiceUnavailable, "too many concurrent changes. Try again")
	}
	r, maxFrame := v.request, c.Server.Config().MaxFrame
	r.Body = http.MaxBytesReader(w, r.Body, int64(3*maxFrame+maxForm)) // each byte may take three in a form
	if err := ch.parse(r); err != nil {
		return err
	}
	if err := ch.check(maxFrame); err != nil {
		return err
	}
	if ch.do == "deleteall" { // it has its own time limits
		limits := http.NewResponseController(w)
		_, _ = limits.SetReadDeadline(time.Time{}), limits.SetWriteDeadline(time.Time{})
	}
	return c.apply(r.Context(), v, ch)
}

// unchanged is the failure of a change that has had no effect.
func unchanged(status int, why string) trouble {
	return trouble{status: status, Text: "Nothing was changed: " + why + "."}
}

// parse takes a form apart.
func (ch *edit) parse(r *http.Request) error {
	if err := r.ParseMultipartForm(maxForm); err != nil && !errors.Is(err, http.ErrNotMultipart) {
		return trouble{status: http.StatusBadRequest, Text: "Nothing was changed: incomplete form: " + err.Error()}
	}
	if r.MultipartForm != nil { // net/http removes only the files of the original request, not of a copy
		defer func() { _ = r.MultipartForm.RemoveAll() }()
	}
	ch.do, ch.path, ch.name = r.PostFormValue("do"), r.PostFormValue("path"), r.PostFormValue("name")
	version, err := strconv.ParseInt(r.PostFormValue("version"), 10, 32)
	if ch.version = int32(version); ch.do != "make" && (err != nil || version < 0) {
		return unchanged(http.StatusBadRequest, "the znode version is missing or invalid")
	}
	ch.czxid, _ = strconv.ParseInt(r.PostFormValue("czxid"), 10, 64)     // none is a conflict
	ch.earlier, _ = strconv.ParseInt(r.PostFormValue("earlier"), 10, 64) // the first step has none
	ch.data = []byte(r.PostFormValue("data"))
	if r.PostFormValue("lines") != "crlf" { // a form has them so in any case
		ch.data = []byte(strings.ReplaceAll(string(ch.data), "\r\n", "\n"))
	}
	f, header, err := r.FormFile("file")
	if err != nil || header.Size == 0 && header.Filename == "" {
		if _, there := r.PostForm["data"]; ch.do == "set" && !there {
			return unchanged(http.StatusBadRequest, "the form has neither data nor a file")
		}
		return nil
	}
	defer f.Close()
	ch.text = ch.data
	ch.data, err = io.ReadAll(f)
	return err
}

// check refuses what no server would take, which closes a connection without a word, and a subtree's deletion that is
// unconfirmed or would remove the service's own nodes.
func (ch *edit) check(maxFrame int) error {
	if strings.Contains(ch.name, "/") || ch.do == "make" && ch.name == "" {
		return unchanged(http.StatusBadRequest, "a znode name must be non-empty and contain no slash")
	}
	path := ch.path
	if ch.do == "make" {
		path = zk.Join(path, ch.name)
	}
	if err := zk.ValidatePath(path); err != nil {
		return trouble{status: http.StatusBadRequest, Text: "Nothing was changed: invalid path: " + reason(err) + "."}
	}
	if most := maxFrame - len(path) - frameRest; len(ch.data) > most {
		return trouble{status: http.StatusRequestEntityTooLarge, Text: fmt.Sprintf("Nothing was changed: the data is %s and the limit is %s (jute.maxbuffer).", webui.Bytes(len(ch.data)), webui.Bytes(most))}
	}
	switch {
	case ch.do != "deleteall":
	case ch.path == zk.Root || strings.HasPrefix(ch.path+"/", "/zookeeper/"):
		return unchanged(http.StatusBadRequest, "the service needs this znode")
	case !confirms(ch.name, zk.Base(ch.path)):
		return unchanged(http.StatusBadRequest, "type the znode's name to confirm")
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
	if err := ch.checkNode(ctx, cl); err != nil {
		return err
	}
	switch ch.do {
	case "set":
		_, err = cl.Set(ctx, ch.path, ch.data, ch.version)
		if errors.Is(err, zk.ErrBadVersion) {
			if data, _, failed := cl.Get(ctx, ch.path); failed == nil && bytes.Equal(data, ch.data) {
				return nil // the form was sent twice
			}
		}
	case "delete":
		err = cl.Delete(ctx, ch.path, ch.version)
	case "deleteall":
		err = deleteAll(ctx, cl, ch, c.surveyTime, c.deleteTime)
	case "make":
		var acl []zk.ACL // of the node above, as nothing else is known of who may see it
		c.Server.Read(func(t *tree.Tree) { acl, _, _ = t.ACL(ch.path, super) })
		_, err = cl.Create(ctx, zk.Join(ch.path, ch.name), ch.data, client.CreateOptions{ACL: acl})
	default:
		err = unchanged(http.StatusBadRequest, "unknown action")
	}
	return err
}

// checkNode refuses a form that is about an earlier node at its path, or whose file would replace edited text.
// No request can be conditional on a czxid, so this check is not atomic with the change.
func (ch *edit) checkNode(ctx context.Context, cl *client.Client) error {
	if err := cl.Sync(ctx, ch.path); err != nil {
		return err
	}
	switch data, stat, err := cl.Get(ctx, ch.path); {
	case err != nil:
		return err
	case stat.Czxid != ch.czxid, ch.do == "deleteall" && stat.Version != ch.version:
		return zk.ErrBadVersion
	case stat.Version == ch.version && len(ch.text) > 0 && !bytes.Equal(ch.text, data):
		return unchanged(http.StatusBadRequest, "the form has both edited text and a file. Remove one of them")
	}
	return nil
}

// explained says why nothing was changed, or that it may have been.
func explained(err error) trouble {
	for code, t := range map[error]trouble{
		zk.ErrBadVersion: unchanged(http.StatusConflict,
			"version conflict. The znode was modified or replaced; copy your text, reload the page and try again"),
		zk.ErrNoAuth:                  unchanged(http.StatusForbidden, "permission denied by the znode's ACL"),
		zk.ErrNoNode:                  unchanged(http.StatusNotFound, "the znode does not exist"),
		zk.ErrNodeExists:              unchanged(http.StatusConflict, "the znode already exists"),
		zk.ErrNotEmpty:                unchanged(http.StatusConflict, "the znode has children; delete them first"),
		zk.ErrQuotaExceeded:           unchanged(http.StatusConflict, "quota exceeded"),
		zk.ErrNoChildrenForEphemerals: unchanged(http.StatusConflict, "an ephemeral znode cannot have children"),
	} {
		if errors.Is(err, code) {
			return t
		}
	}
	if t, ok := errors.AsType[trouble](err); ok {
		return t
	}
	if !client.OutcomeUnknown(err) {
		return unchanged(http.StatusServiceUnavailable, webui.Visible(err.Error()))
	}
	return trouble{status: http.StatusServiceUnavailable, Text: "Outcome unknown: " + err.Error() + ". Reload the znode to see whether the change was applied."}
}

// confirms reports whether typed is a name as the page shows it, apart from what a reader cannot see.
func confirms(typed, name string) bool {
	letters := func(text string) string { return norm.NFC.String(invisible.ReplaceAllString(text, "")) }
	return typed != "" && (letters(typed) == letters(name) || letters(typed) == letters(webui.Name(name)))
}

var invisible = regexp.MustCompile(`[\pZ\p{Cf}]`)

// errPaused says that a step of deleteAll has used up its time.
var errPaused = errors.New("more is left to delete")

// deleteAll deletes a subtree until it is gone, or until the time is up and it has made progress. It never deletes a node
// that may not be read, and deletes nothing if it finds one within surveyTime.
func deleteAll(ctx context.Context, cl *client.Client, ch *edit, surveyTime, deleteTime time.Duration) error {
	end := time.Now().Add(deleteTime)
	if ch.earlier == 0 {
		survey, cancel := context.WithTimeout(ctx, surveyTime)
		defer cancel()
		err := cl.Walk(survey, ch.path, client.WalkOptions{Depth: 1}, checkReadable)
		if err != nil && !errors.Is(err, survey.Err()) {
			return err
		}
	}
	var err error
	ch.deleted, err = cl.DeleteAll(ctx, ch.path, client.DeleteAllOptions{
		Progress: func(deleted int64) { ch.deleted = deleted },
		Check: func(e client.Entry) error {
			if ch.deleted > 0 && time.Now().After(end) {
				return errPaused
			}
			return checkReadable(e)
		},
	})
	if err == nil || errors.Is(err, errPaused) || ch.deleted == 0 && errors.Is(err, zk.ErrNoNode) {
		return err
	}
	status := http.StatusConflict
	if errors.Is(err, zk.ErrNoAuth) {
		status = http.StatusForbidden
	}
	return trouble{status: status, Text: fmt.Sprintf("Stopped after deleting at least %d znodes: %s. Submit the form again to continue.",
		ch.earlier+ch.deleted, webui.Visible(err.Error()))}
}

func checkReadable(e client.Entry) error {
	if e.Denied {
		return &client.Error{Op: "read", Path: e.Path, Cause: zk.ErrNoAuth}
	}
	return nil
}
