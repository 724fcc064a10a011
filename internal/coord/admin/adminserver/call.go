package adminserver

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"time"

	"gopherwood/internal/coord/admin/access"
)

// call is one request to a command, with its answer.
type call struct {
	object
	request *http.Request
	writer  http.ResponseWriter
	caller  *access.Caller // nil unless the command needs an identity
	status  int            // 0: 200
	err     any            // text, nil for none
	listed  listBound

	// stream, if not nil, sends the answer in place of the JSON; the headers are set.
	stream func(w io.Writer) error
	header http.Header
}

// fail gives the answer a status and an error. Status 0 is ZooKeeper's way: 200.
func (c *call) fail(status int, text string) { c.status, c.err = status, text }

// answer sends what a command has to say.
func (c *call) answer(o *Operator, w http.ResponseWriter, name string) {
	for k, v := range c.header {
		w.Header()[k] = v
	}
	if c.stream != nil {
		w.Header().Set("Content-Type", "application/octet-stream")
		// A snapshot takes as long as its reader takes.
		if err := http.NewResponseController(w).SetWriteDeadline(time.Time{}); err != nil {
			o.cfg.Log.Debug("setting the snapshot deadline", "error", err)
		}
		if err := c.stream(w); err != nil && c.request.Context().Err() == context.Canceled {
			o.cfg.Log.Info("a snapshot download over the admin port was not completed", "client", c.request.RemoteAddr)
		}
		return
	}
	if c.listed.isReached() {
		c.put("truncated", true)
	}
	c.put("command", name)
	c.put("error", c.err)
	text, err := json.MarshalIndent(&c.object, "", "  ")
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	if c.status != 0 {
		w.WriteHeader(c.status)
	}
	_, _ = w.Write(append(text, '\n')) // the client may have gone
}

// object is a JSON object whose members keep their order.
type object struct {
	keys   []string
	values []any
}

func (o *object) put(key string, value any) {
	o.keys, o.values = append(o.keys, key), append(o.values, value)
}

// MarshalJSON implements json.Marshaler.
func (o *object) MarshalJSON() ([]byte, error) {
	var b bytes.Buffer
	b.WriteByte('{')
	for i, k := range o.keys {
		if i > 0 {
			b.WriteByte(',')
		}
		key, err := json.Marshal(k)
		if err != nil {
			return nil, err
		}
		value, err := json.Marshal(o.values[i])
		if err != nil {
			return nil, err
		}
		b.Write(key)
		b.WriteByte(':')
		b.Write(value)
	}
	b.WriteByte('}')
	return b.Bytes(), nil
}
