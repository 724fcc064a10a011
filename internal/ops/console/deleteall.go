package console

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"gopherwood/client"
	"gopherwood/internal/webui"
	"gopherwood/zk"
)

// checkDeleteAll refuses the service's own nodes, and a form in which the name was not typed again.
func checkDeleteAll(ch *edit) error {
	switch {
	case ch.path == zk.Root || strings.HasPrefix(ch.path+"/", "/zookeeper/"):
		return trouble{status: http.StatusBadRequest, text: "Nothing was changed: the service needs this znode."}
	case ch.name != zk.Base(ch.path):
		return trouble{status: http.StatusBadRequest, text: "Nothing was changed: type the znode's name to confirm."}
	}
	return nil
}

// deleteAll deletes a subtree, for as long as the browser waits. It deletes nothing unless all of it may be read.
func deleteAll(ctx context.Context, cl *client.Client, ch *edit) error {
	err := cl.Walk(ctx, ch.path, client.WalkOptions{Depth: 1}, func(e client.Entry) error {
		switch {
		case e.Denied:
			return zk.ErrNoAuth
		case e.Depth == 0 && e.Stat.Version != ch.version:
			return zk.ErrBadVersion
		}
		return nil
	})
	if err != nil {
		return err
	}
	ch.deleted, err = cl.DeleteAll(ctx, ch.path, client.DeleteAllOptions{})
	if err == nil || ch.deleted == 0 && errors.Is(err, zk.ErrNoNode) {
		return err
	}
	status := http.StatusConflict
	if errors.Is(err, zk.ErrNoAuth) {
		status = http.StatusForbidden
	}
	return trouble{status: status, text: fmt.Sprintf("Stopped after deleting at least %d znodes: %s. Submit the form again to continue.",
		ch.deleted, webui.Visible(err.Error()))}
}
