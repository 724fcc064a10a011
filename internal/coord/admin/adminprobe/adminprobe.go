// Package adminprobe is the coordination service's part in finding admin ports (package adminlookup).
package adminprobe

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strconv"
	"strings"

	"gopherwood/client"
	"gopherwood/internal/cluster/adminlookup"
	"gopherwood/internal/coord/history/historywire"
	"gopherwood/replica/admin"
)

// maxAnswerBytes bounds the answer to the session check.
const maxAnswerBytes = 4 << 10

// DefaultPort is the admin port that is tried if a server has mntr disabled, or 0.
type DefaultPort int

// Ask is an adminlookup.Options.AskPort that uses the four-letter words.
func (defaultPort DefaultPort) Ask(ctx context.Context, o *adminlookup.Options, addr string, likely int) (int, error) {
	text, err := word(ctx, o, addr, "mntr")
	if _, rest, ok := strings.Cut(text, "zk_admin_port\t"); ok {
		number, _, _ := strings.Cut(rest, "\n")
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
	if o.TLS != nil {
		return client.FourLetterWordTLS(ctx, addr, word, o.TLS)
	}
	return client.FourLetterWord(ctx, addr, word)
}

// Session is one that the caller has just opened through the client port.
type Session int64

// Confirm is an adminlookup.Options.Confirm that checks that the port's ensemble has the session.
func (session Session) Confirm(ctx context.Context, o *adminlookup.Options, base string) error {
	ctx, cancel := context.WithTimeout(ctx, o.Timeout)
	defer cancel()
	u := strings.TrimSuffix(base, "/") + historywire.PathSession + "?" + historywire.SessionValues(int64(session)).Encode()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, u, nil)
	if err != nil {
		return err
	}
	resp, err := o.HTTP.Do(req)
	if err != nil {
		return adminlookup.Innermost(err)
	}
	defer resp.Body.Close()
	var answer struct {
		historywire.Session
		Error string `json:"error"`
	}
	err = json.NewDecoder(io.LimitReader(resp.Body, maxAnswerBytes)).Decode(&answer)
	switch {
	case resp.StatusCode != http.StatusOK || err != nil:
		return &admin.Error{Status: resp.StatusCode, Text: cmp.Or(answer.Error, "unexpected response: "+resp.Status)}
	case !answer.Known:
		return adminlookup.ErrForeign
	}
	return nil
}
