package historywire

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"

	"gopherwood/history/change"
	"gopherwood/internal/coord/history/changelog"
)

// The media types. A request selects the binary form of a page with the header Accept.
const (
	JSONType   = "application/json"
	BinaryType = "application/vnd.gopherwood.history" // a line of JSON, the page without transactions; then their records
)

// EncodePage returns the body of an answer of the given media type.
func EncodePage(p *change.Page, mediaType string) ([]byte, error) {
	head := *p
	if mediaType == BinaryType {
		head.Transactions = nil
	}
	b, err := head.MarshalJSON() // one line
	if err != nil || mediaType != BinaryType {
		return b, err
	}
	for i := range p.Transactions {
		b = changelog.Append(b, &p.Transactions[i])
	}
	return b, nil
}

// DecodePage is the inverse of EncodePage. It checks that the transactions are in order and within the page.
func DecodePage(b []byte, mediaType string) (change.Page, error) {
	var records []byte
	if mediaType == BinaryType {
		b, records, _ = bytes.Cut(b, []byte("\n"))
	}
	var p change.Page
	if err := json.Unmarshal(b, &p); err != nil {
		return change.Page{}, fmt.Errorf("malformed history page: %w", err)
	}
	for len(records) > 0 {
		r, rest, err := changelog.Next(records)
		if err != nil {
			return change.Page{}, err
		}
		t, err := r.Decode(nil)
		if err != nil {
			return change.Page{}, err
		}
		p.Transactions, records = append(p.Transactions, t), rest
	}
	if !inOrder(&p) {
		return change.Page{}, errors.New("malformed history page: its zxids are out of order")
	}
	return p, nil
}

func inOrder(p *change.Page) bool {
	last := p.After
	for i := range p.Transactions {
		if p.Transactions[i].Zxid <= last {
			return false
		}
		last = p.Transactions[i].Zxid
	}
	return last <= p.Through
}

// ReadPage reads and closes the answer to a Query, in either form. A refusal is an *Error.
func ReadPage(r *http.Response) (change.Page, error) {
	b, err := readBody(r, maxPageBytes)
	if err != nil {
		return change.Page{}, err
	}
	return DecodePage(b, r.Header.Get("Content-Type"))
}

// ReadJSON reads and closes the answer of any other route. A refusal is an *Error.
func ReadJSON(r *http.Response, into any) error {
	b, err := readBody(r, maxAnswerBytes)
	if err != nil {
		return err
	}
	return json.Unmarshal(b, into)
}

// readBody fails for a body that was cut short or exceeds the limit.
func readBody(r *http.Response, limit int64) ([]byte, error) {
	defer r.Body.Close()
	if r.StatusCode != http.StatusOK {
		return nil, readError(r)
	}
	b := bytes.NewBuffer(make([]byte, 0, min(max(r.ContentLength, 0), 2*maxAnswerBytes)+bytes.MinRead))
	if _, err := b.ReadFrom(io.LimitReader(r.Body, limit+1)); err != nil {
		return nil, err
	}
	if int64(b.Len()) > limit {
		return nil, fmt.Errorf("the answer exceeds %d bytes", limit)
	}
	return b.Bytes(), nil
}
