package wire

import (
	"unicode/utf8"

	"gopherwood/zk"
)

// JSONData is a znode's data in JSON: text as it is, anything else in base64, and neither if the data was never set.
type JSONData struct {
	Data       *string `json:"data,omitempty"`
	DataBase64 []byte  `json:"dataBase64,omitempty"`
}

// JSONDataOf chooses the form of b.
func JSONDataOf(b []byte) JSONData {
	if b == nil || !utf8.Valid(b) {
		return JSONData{DataBase64: b}
	}
	return JSONData{Data: new(string(b))}
}

// Bytes is the inverse of JSONDataOf.
func (d JSONData) Bytes() []byte {
	if d.Data != nil {
		return []byte(*d.Data)
	}
	return d.DataBase64
}

// JSONStat is a Stat in the history's JSON and in that of the shell. Hex and Millis are the types of history/change.
type JSONStat[Hex, Millis ~int64] struct {
	Czxid          Hex    `json:"czxid"`
	Mzxid          Hex    `json:"mzxid"`
	Pzxid          Hex    `json:"pzxid"`
	Ctime          Millis `json:"ctime"`
	Mtime          Millis `json:"mtime"`
	Version        int32  `json:"version"`
	Cversion       int32  `json:"cversion"`
	Aversion       int32  `json:"aversion"`
	EphemeralOwner Hex    `json:"ephemeralOwner"`
	DataLength     int32  `json:"dataLength"`
	NumChildren    int32  `json:"numChildren"`
}

// JSONStatOf converts a Stat.
func JSONStatOf[Hex, Millis ~int64](s zk.Stat) JSONStat[Hex, Millis] {
	return JSONStat[Hex, Millis]{
		Hex(s.Czxid), Hex(s.Mzxid), Hex(s.Pzxid), Millis(s.Ctime), Millis(s.Mtime), s.Version, s.Cversion, s.Aversion,
		Hex(s.EphemeralOwner), s.DataLength, s.NumChildren,
	}
}
