package historywire

import (
	"encoding/json"
	"io"
	"net/url"

	"gopherwood/history/change"
	"gopherwood/zk"
)

// ReviveRequest is the body of a request to PathRevive.
type ReviveRequest struct {
	Revivals []change.Revival `json:"revivals"`
}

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

// ParseRevive decodes the parameters of a request to PathRevive.
func ParseRevive(raw string) (raiseLevel bool, err error) {
	p := newParams(raw, "raiseLevel")
	raiseLevel = p.flag("raiseLevel")
	return raiseLevel, p.err
}

// ReadRevivals decodes a ReviveRequest. It stops at the first revival that exceeds the limits of a batch.
func ReadRevivals(body io.Reader) ([]change.Revival, error) {
	limited := &io.LimitedReader{R: body, N: MaxReviveBody}
	batch, err := decodeRevivals(json.NewDecoder(limited))
	switch {
	case err == nil:
		return batch, nil
	case CodeOf(err) != "":
		return nil, err
	case limited.N == 0:
		return nil, Errorf(CodeTooLarge, "the request exceeds %d bytes", MaxReviveBody)
	}
	return nil, Errorf(CodeBadRequest, "revival %d: %.200v", len(batch), err)
}

// decodeRevivals also returns what preceded an error.
func decodeRevivals(d *json.Decoder) (batch []change.Revival, err error) {
	if err := expect(d, json.Delim('{'), "revivals", json.Delim('[')); err != nil {
		return nil, err
	}
	for size := 0; d.More(); {
		var r change.Revival
		if err := d.Decode(&r); err != nil {
			return batch, err
		}
		batch = append(batch, r)
		if size += r.Size(); size > change.MaxReviveBytes || len(batch) > change.MaxRevivals {
			return batch, Errorf(CodeTooLarge, "a batch holds at most %d revivals and %d bytes", change.MaxRevivals, change.MaxReviveBytes)
		}
	}
	return batch, expect(d, json.Delim(']'), json.Delim('}'))
}

func expect(d *json.Decoder, tokens ...json.Token) error {
	for _, want := range tokens {
		if got, err := d.Token(); err != nil || got != want {
			return Errorf(CodeBadRequest, `the body must have the form {"revivals": [...]}`)
		}
	}
	return nil
}
