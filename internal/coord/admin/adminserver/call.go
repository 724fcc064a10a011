package adminserver

import (
	"context"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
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
}

// fail gives the answer a status and an error. Status 0 is ZooKeeper's way: 200.
func (c *call) fail(status int, text string) { c.status, c.err = status, text }

// answer sends what a command has to say.
func (c *call) answer(o *Operator, w http.ResponseWriter, name string) {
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
	text, err := jsonv2.Marshal(c.object, json.DefaultOptionsV1(), jsontext.WithIndent("  "))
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
type object []objectMember

type objectMember struct {
	key   string
	value any
}

func (o *object) put(key string, value any) { *o = append(*o, objectMember{key, value}) }

// MarshalJSONTo implements jsonv2.MarshalerTo. Unlike the output of a MarshalJSON method, it is not parsed again.
func (o object) MarshalJSONTo(enc *jsontext.Encoder) error {
	if err := enc.WriteToken(jsontext.BeginObject); err != nil {
		return err
	}
	for _, m := range o {
		if err := enc.WriteToken(jsontext.String(m.key)); err != nil {
			return err
		}
		if err := jsonv2.MarshalEncode(enc, m.value); err != nil {
			return err
		}
	}
	return enc.WriteToken(jsontext.EndObject)
}
