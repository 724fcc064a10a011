package wire

import (
	"strconv"

	"gopherwood/zk"
)

// A multi and its reply are lists without a count. Each member is a MultiHeader and a record; a header with Done ends them:
//
//	| MultiHeader{type, false, -1} | request of that type | …      | MultiHeader{-1, true, -1} |
//	| MultiHeader{type, false, 0}  | reply of that type   | …      | MultiHeader{-1, true, -1} |
//	| MultiHeader{-1, false, err}  | err                  | …        for a member that failed

// MultiHeader starts each member of a multi and of its reply.
type MultiHeader struct {
	Type zk.OpCode
	Done bool
	Err  zk.Code
}

// Append appends the record to b.
func (r *MultiHeader) Append(b []byte) []byte {
	b = AppendInt32(b, int32(r.Type))
	b = AppendBool(b, r.Done)
	return AppendInt32(b, int32(r.Err))
}

// Decode reads the record.
func (r *MultiHeader) Decode(d *Decoder) {
	r.Type = zk.OpCode(d.Int32())
	r.Done = d.Bool()
	r.Err = zk.Code(d.Int32())
}

// AppendMultiEnd appends the header that ends a multi or its reply.
func AppendMultiEnd(b []byte) []byte {
	h := MultiHeader{Type: zk.OpError, Done: true, Err: -1}
	return h.Append(b)
}

// Op is the request of a write, or one member of a multi or multiRead. Type is not part of the record: it comes from the
// header, and says which fields count.
//
//	create, create2, createContainer  Path Data ACL Flags
//	createTTL                         Path Data ACL Flags TTL
//	delete, check                     Path Version; -1 matches any
//	setData                           Path Data Version
//	setACL                            Path ACL Version, which is compared with the node's Aversion; not in a multi
//	getData, getChildren              Path Watch; a member of a multi leaves no watch, as in ZooKeeper
//
// Keeper's members, which only DecodeWith accepts:
//
//	createIfNotExists                 as create
//	checkNotExists                    Path Version
//	removeRecursive                   Path Version, which is the limit of nodes
//	exists, getChildren2              Path Watch
//	filteredList                      Path Watch Filter
type Op struct {
	Type    zk.OpCode
	Version int32
	Flags   zk.CreateMode
	TTL     int64 // ms
	Path    string
	Data    []byte
	ACL     []zk.ACL
	Watch   bool
	Filter  ListFilter
}

// IsRead says whether the operation belongs in a multiRead, not in a multi.
func (o *Op) IsRead() bool {
	switch o.Type {
	case zk.OpGetData, zk.OpGetChildren, zk.OpExists, zk.OpGetChildren2, zk.OpFilteredList:
		return true
	}
	return false
}

// isMember reports whether a multi or multiRead can hold an operation. With keeper, that includes Keeper's operations.
func isMember(t zk.OpCode, keeper bool) bool {
	switch t {
	case zk.OpCreate, zk.OpCreate2, zk.OpCreateContainer, zk.OpCreateTTL, zk.OpDelete, zk.OpCheck, zk.OpSetData,
		zk.OpGetData, zk.OpGetChildren:
		return true
	case zk.OpCreateIfNotExists, zk.OpCheckNotExists, zk.OpRemoveRecursive, zk.OpExists, zk.OpGetChildren2, zk.OpFilteredList:
		return keeper
	}
	return false
}

// Append appends the record to b. A Type that is not listed above is a mistake of the caller: panic.
func (o *Op) Append(b []byte) []byte {
	b = AppendString(b, o.Path)
	switch o.Type {
	case zk.OpCreate, zk.OpCreate2, zk.OpCreateContainer, zk.OpCreateIfNotExists:
		b = AppendBuffer(b, o.Data)
		b = AppendACLs(b, o.ACL)
		return AppendInt32(b, int32(o.Flags))
	case zk.OpCreateTTL:
		b = AppendBuffer(b, o.Data)
		b = AppendACLs(b, o.ACL)
		b = AppendInt32(b, int32(o.Flags))
		return AppendInt64(b, o.TTL)
	case zk.OpDelete, zk.OpCheck, zk.OpCheckNotExists, zk.OpRemoveRecursive:
		return AppendInt32(b, o.Version)
	case zk.OpSetData:
		b = AppendBuffer(b, o.Data)
		return AppendInt32(b, o.Version)
	case zk.OpSetACL:
		b = AppendACLs(b, o.ACL)
		return AppendInt32(b, o.Version)
	case zk.OpGetData, zk.OpGetChildren, zk.OpExists, zk.OpGetChildren2:
		return AppendBool(b, o.Watch)
	case zk.OpFilteredList:
		return append(AppendBool(b, o.Watch), byte(o.Filter))
	}
	panic("wire: no request of type " + o.Type.String())
}

// Decode reads the record of o.Type, which the caller has set; ACL's space is used again.
func (o *Op) Decode(d *Decoder) {
	acl := o.ACL
	*o = Op{Type: o.Type, Path: d.String()}
	switch o.Type {
	case zk.OpCreate, zk.OpCreate2, zk.OpCreateContainer, zk.OpCreateIfNotExists:
		o.Data, o.ACL, o.Flags = d.Buffer(), d.ACLs(acl), zk.CreateMode(d.Int32())
	case zk.OpCreateTTL:
		o.Data, o.ACL, o.Flags, o.TTL = d.Buffer(), d.ACLs(acl), zk.CreateMode(d.Int32()), d.Int64()
	case zk.OpDelete, zk.OpCheck, zk.OpCheckNotExists, zk.OpRemoveRecursive:
		o.Version = d.Int32()
	case zk.OpSetData:
		o.Data, o.Version = d.Buffer(), d.Int32()
	case zk.OpSetACL:
		o.ACL, o.Version = d.ACLs(acl), d.Int32()
	case zk.OpGetData, zk.OpGetChildren, zk.OpExists, zk.OpGetChildren2:
		o.Watch = d.Bool()
	case zk.OpFilteredList:
		o.Watch, o.Filter = d.Bool(), d.ListFilter()
	default:
		d.failf("a request of type %d", o.Type)
	}
}

// MultiRequest is the request of multi and of multiRead. The first holds writes and checks only, the second reads only
// (Op.IsRead); which of the two this is, the request header says and the caller compares.
type MultiRequest struct {
	Ops []Op
}

// Append appends the record to b. An operation that a multi cannot hold is a mistake of the caller: panic.
func (r *MultiRequest) Append(b []byte) []byte {
	for i := range r.Ops {
		h := MultiHeader{Type: r.Ops[i].Type, Err: -1}
		if !isMember(h.Type, true) {
			panic(badMember("operation", h.Type))
		}
		b = r.Ops[i].Append(h.Append(b))
	}
	return AppendMultiEnd(b)
}

// Decode reads the record; Ops and their ACLs use their space again. Reads and writes in one multi are an error.
func (r *MultiRequest) Decode(d *Decoder) { r.DecodeWith(d, false) }

// DecodeWith is Decode that, if keeper is set, also accepts the members that Keeper adds.
func (r *MultiRequest) DecodeWith(d *Decoder, keeper bool) {
	r.Ops = r.Ops[:0]
	var h MultiHeader
	for {
		h.Decode(d)
		if h.Done || d.err != nil {
			return
		}
		if !isMember(h.Type, keeper) {
			d.failf("%s", badMember("operation", h.Type))
			return
		}
		var o *Op
		r.Ops, o = extend(r.Ops, 1+d.Remaining()/minOp)
		o.Type = h.Type
		o.Decode(d)
		if o.IsRead() != r.Ops[0].IsRead() {
			d.failf("a multi that mixes reads and writes")
			return
		}
	}
}

// MultiResult is one member of a multi's reply. Type says which fields count:
//
//	create, createIfNotExists             Path
//	create2                               Path Stat; also for createContainer and createTTL
//	delete, check                         none; also checkNotExists and removeRecursive
//	setData                               Stat
//	getData                               Data Stat
//	getChildren                           Children
//	error                                 Err: OK for a member before the one that failed
type MultiResult struct {
	Type     zk.OpCode
	Err      zk.Code
	Path     string
	Data     []byte
	Children []string
	Stat     zk.Stat
}

// Append appends the result and its header to b. A type that a reply cannot hold is a mistake of the caller: panic.
func (m *MultiResult) Append(b []byte) []byte {
	h := MultiHeader{Type: m.Type}
	if m.Type == zk.OpError {
		h.Err = m.Err
	}
	b = h.Append(b)
	switch m.Type {
	case zk.OpCreate, zk.OpCreateIfNotExists:
		return AppendString(b, m.Path)
	case zk.OpCreate2:
		return AppendStat(AppendString(b, m.Path), &m.Stat)
	case zk.OpDelete, zk.OpCheck, zk.OpCheckNotExists, zk.OpRemoveRecursive:
		return b
	case zk.OpSetData:
		return AppendStat(b, &m.Stat)
	case zk.OpGetData:
		return AppendStat(AppendBuffer(b, m.Data), &m.Stat)
	case zk.OpGetChildren:
		return AppendStrings(b, m.Children)
	case zk.OpError:
		return AppendInt32(b, int32(m.Err))
	}
	panic(badMember("result", m.Type))
}

// decode reads the result that follows a header of type t; Children's space is used again.
func (m *MultiResult) decode(d *Decoder, t zk.OpCode) {
	children := m.Children
	*m = MultiResult{Type: t}
	switch t {
	case zk.OpCreate, zk.OpCreateIfNotExists:
		m.Path = d.String()
	case zk.OpCreate2:
		m.Path = d.String()
		d.Stat(&m.Stat)
	case zk.OpDelete, zk.OpCheck, zk.OpCheckNotExists, zk.OpRemoveRecursive:
	case zk.OpSetData:
		d.Stat(&m.Stat)
	case zk.OpGetData:
		m.Data = d.Buffer()
		d.Stat(&m.Stat)
	case zk.OpGetChildren:
		m.Children = d.Strings(children)
	case zk.OpError:
		m.Err = zk.Code(d.Int32())
	default:
		d.failf("%s", badMember("result", t))
	}
}

// MultiResponse answers multi and multiRead. A server appends it member by member, then AppendMultiEnd.
type MultiResponse struct {
	Results []MultiResult
}

// Decode reads the record; Results and their Children use their space again.
func (r *MultiResponse) Decode(d *Decoder) {
	r.Results = r.Results[:0]
	var h MultiHeader
	for {
		h.Decode(d)
		if h.Done || d.err != nil {
			return
		}
		var m *MultiResult
		r.Results, m = extend(r.Results, 1+d.Remaining()/minResult)
		m.decode(d, h.Type)
	}
}

// extend makes s longer by one element and points to it. The element keeps what it held, for its slices to be used again.
// s grows by doubling, but not beyond the most elements that can come: all its slices together are at most three times what
// is needed, and append's would be more.
func extend[T any](s []T, most int) ([]T, *T) {
	if len(s) == cap(s) {
		grown := make([]T, len(s), len(s)+min(max(len(s), 4), most))
		copy(grown, s)
		s = grown
	}
	s = s[:len(s)+1]
	return s, &s[len(s)-1]
}

func badMember(what string, t zk.OpCode) string {
	return "multi with " + what + " type " + strconv.Itoa(int(t))
}
