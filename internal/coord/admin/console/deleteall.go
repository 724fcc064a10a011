package console

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"time"

	"golang.org/x/text/unicode/norm"

	"gopherwood/client"
	"gopherwood/internal/platform/webui"
	"gopherwood/zk"
)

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
	return trouble{status: status, text: fmt.Sprintf("Stopped after deleting at least %d znodes: %s. Submit the form again to continue.",
		ch.earlier+ch.deleted, webui.Visible(err.Error()))}
}

func checkReadable(e client.Entry) error {
	if e.Denied {
		return &client.Error{Op: "read", Path: e.Path, Cause: zk.ErrNoAuth}
	}
	return nil
}
