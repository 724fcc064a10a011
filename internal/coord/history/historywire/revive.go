package historywire

import (
	"encoding/json"
	"io"
	"net/url"

	"gopherwood/history/change"
	"gopherwood/internal/coord/history/changelog"
	"gopherwood/zk"
)

// ReviveResult is the answer to it.
type ReviveResult struct {
	Zxid    change.Hex `json:"zxid"`
	Codes   []zk.Code  `json:"codes"`             // one for each revival; 0 is success
	Interim []int      `json:"interim,omitempty"` // created nodes whose ACL has extra entries, which the client must remove
}

// ReviveValues encodes the parameters of a request to PathRevive.
func ReviveValues(raiseLevel bool) url.Values {
	if raiseLevel {
		return url.Values{"raiseLevel": {"1"}}
	}
	return url.Values{}
}

// CheckReviveQuery validates the parameters of a request to PathRevive. Only servers of 0.5.0 act on raiseLevel.
func CheckReviveQuery(raw string) error {
	p := newParams(raw, "raiseLevel")
	p.flag("raiseLevel")
	return p.err
}

// EncodeRevivals returns the body of a request with BinaryType, which costs much less than JSON.
func EncodeRevivals(batch []change.Revival) (b []byte) {
	for i := range batch {
		b = changelog.AppendRevival(b, &batch[i])
	}
	return b
}

// ReadRevivals decodes the body of a request to PathRevive: a JSON object with the list "revivals", or what
// EncodeRevivals returns. It stops at the first revival that exceeds the limits of a batch.
func ReadRevivals(body io.Reader, mediaType string) ([]change.Revival, error) {
	var batch boundedBatch
	limit, read := int64(MaxReviveBody), batch.readJSON
	switch mediaType {
	case JSONType:
	case BinaryType:
		limit, read = change.MaxReviveBytes, batch.readBinary
	default: // which includes all that a browser's form can send
		return nil, Errorf(CodeBadRequest, "the Content-Type must be %s or %s", JSONType, BinaryType)
	}
	limited := &io.LimitedReader{R: body, N: limit + 1}
	switch err := read(limited); {
	case limited.N == 0:
		return nil, Errorf(CodeTooLarge, "the request exceeds %d bytes", limit)
	case CodeOf(err) != "":
		return nil, err
	case err != nil:
		return nil, Errorf(CodeBadRequest, "revival %d: %.200v", len(batch.revivals), err)
	}
	return batch.revivals, nil
}

// boundedBatch collects revivals within the limits of a batch.
type boundedBatch struct {
	revivals []change.Revival
	size     int
}

func (b *boundedBatch) add(r change.Revival) error {
	if b.size += r.Size(); b.size > change.MaxReviveBytes || len(b.revivals) == change.MaxRevivals {
		return Errorf(CodeTooLarge, "a batch holds at most %d revivals and %d bytes", change.MaxRevivals, change.MaxReviveBytes)
	}
	b.revivals = append(b.revivals, r)
	return nil
}

func (b *boundedBatch) readBinary(body io.Reader) error {
	rest, err := io.ReadAll(body)
	for err == nil && len(rest) > 0 {
		var r change.Revival
		if r, rest, err = changelog.NextRevival(rest); err == nil {
			err = b.add(r)
		}
	}
	return err
}

func (b *boundedBatch) readJSON(body io.Reader) error {
	d := json.NewDecoder(body)
	err := expect(d, json.Delim('{'), "revivals", json.Delim('['))
	for err == nil && d.More() {
		var r change.Revival
		if err = d.Decode(&r); err == nil {
			err = b.add(r)
		}
	}
	if err != nil {
		return err
	}
	return expect(d, json.Delim(']'), json.Delim('}'))
}

func expect(d *json.Decoder, tokens ...json.Token) error {
	for _, want := range tokens {
		if got, err := d.Token(); err != nil || got != want {
			return Errorf(CodeBadRequest, `the body must have the form {"revivals": [...]}`)
		}
	}
	return nil
}
