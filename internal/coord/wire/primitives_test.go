package wire_test

import (
	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// The server or the client writes or reads these records as primitives. Here they go both ways, so that the tests can
// compare those primitives with ZooKeeper's bytes.

type GetDataResponse struct {
	Data []byte
	Stat zk.Stat
}

func (r *GetDataResponse) Append(b []byte) []byte {
	return wire.AppendStat(wire.AppendBuffer(b, r.Data), &r.Stat)
}

func (r *GetDataResponse) Decode(d *wire.Decoder) {
	r.Data = d.Buffer()
	d.Stat(&r.Stat)
}

type GetACLResponse struct {
	ACL  []zk.ACL
	Stat zk.Stat
}

func (r *GetACLResponse) Append(b []byte) []byte {
	return wire.AppendStat(wire.AppendACLs(b, r.ACL), &r.Stat)
}

func (r *GetACLResponse) Decode(d *wire.Decoder) {
	r.ACL = d.ACLs(r.ACL)
	d.Stat(&r.Stat)
}

type WhoAmIResponse struct{ IDs []zk.ID }

func (r *WhoAmIResponse) Append(b []byte) []byte { return wire.AppendIDs(b, r.IDs) }
func (r *WhoAmIResponse) Decode(d *wire.Decoder) { r.IDs = d.IDs() }

type AddWatchRequest wire.AddWatchRequest

func (r *AddWatchRequest) Append(b []byte) []byte { return (*wire.AddWatchRequest)(r).Append(b) }
func (r *AddWatchRequest) Decode(d *wire.Decoder) {
	r.Path, r.Mode = d.String(), zk.AddWatchMode(d.Int32())
}

type ReadRequest wire.ReadRequest

func (r *ReadRequest) Append(b []byte) []byte { return (*wire.ReadRequest)(r).Append(b) }
func (r *ReadRequest) Decode(d *wire.Decoder) {
	o := wire.Op{Type: zk.OpGetData}
	o.Decode(d)
	r.Path, r.Watch = o.Path, o.Watch
}

type WatchesRequest wire.WatchesRequest

func (r *WatchesRequest) Append(b []byte) []byte { return (*wire.WatchesRequest)(r).Append(b) }
func (r *WatchesRequest) Decode(d *wire.Decoder) {
	r.Path, r.Type = d.String(), zk.WatcherType(d.Int32())
}

type MultiResponse wire.MultiResponse

func (r *MultiResponse) Append(b []byte) []byte {
	for i := range r.Results {
		b = r.Results[i].Append(b)
	}
	return wire.AppendMultiEnd(b)
}

func (r *MultiResponse) Decode(d *wire.Decoder) { (*wire.MultiResponse)(r).Decode(d) }
