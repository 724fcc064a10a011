// Package adminprobe is the coordination service's part in finding admin ports (package adminlookup).
package adminprobe

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"strings"

	"gopherwood/client"
	"gopherwood/internal/cluster/adminlookup"
	"gopherwood/internal/coord/history/historywire"
	"gopherwood/internal/coord/wire"
	"gopherwood/replica/admin"
)

// DefaultPort is the admin port that is tried if a server has mntr disabled, or 0.
type DefaultPort int

// Ask is an adminlookup.Options.AskPort that uses the four-letter words.
func (defaultPort DefaultPort) Ask(ctx context.Context, o *adminlookup.Options, addr string, likely int) (int, error) {
	text, err := word(ctx, o, addr, "mntr")
	if number, ok := wire.WordFields(text, "\t")["zk_admin_port"]; ok {
		if port, err := strconv.Atoi(number); err == nil && port > 0 {
			return port, nil
		}
		return 0, errors.New("its admin port is disabled")
	}
	if err == nil {
		text, err = word(ctx, o, addr, "srvr") // it cannot be disabled
	}
	switch {
	case strings.HasPrefix(text, "Zookeeper version:") && !strings.Contains(text, "-gopherwood-"):
		return 0, adminlookup.ErrZooKeeper
	case likely != 0: // members are usually configured alike, and this one may take clients only with, or without, TLS
		return likely, nil
	case err != nil:
		return 0, adminlookup.Innermost(err)
	case !strings.Contains(text, "-gopherwood-"):
		return 0, errors.New("it is not serving")
	case defaultPort == 0:
		return 0, errors.New("it has the four-letter word mntr disabled")
	}
	return int(defaultPort), nil
}

func word(ctx context.Context, o *adminlookup.Options, addr, word string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, o.Timeout)
	defer cancel()
	return client.FourLetterWordTLS(ctx, addr, word, o.TLS)
}

// Session is one that the caller has just opened through the client port.
type Session int64

// Confirm is an adminlookup.Options.Confirm that checks that the port's ensemble has the session.
func (session Session) Confirm(ctx context.Context, o *adminlookup.Options, base string) error {
	ctx, cancel := context.WithTimeout(ctx, o.Timeout)
	defer cancel()
	var answer historywire.Session
	port, query := admin.Client{Addr: base, HTTP: o.HTTP}, historywire.SessionValues(int64(session))
	switch err := port.Ask(ctx, http.MethodGet, historywire.PathSession, query, &answer); {
	case err != nil:
		return adminlookup.Innermost(err)
	case !answer.Known:
		return adminlookup.ErrForeign
	}
	return nil
}
