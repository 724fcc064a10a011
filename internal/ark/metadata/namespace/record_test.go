package namespace

import (
	"encoding/binary"
	"math/rand/v2"
	"reflect"
	"testing"
)

// fill gives every exported field a random value, so that it covers new ones too.
func fill(t *testing.T, r *rand.Rand, v reflect.Value) {
	bits := r.Uint64() >> (r.IntN(3) * 31)
	switch {
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			fill(t, r, v.Field(i))
		}
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(t, r, v.Elem())
	case v.Kind() == reflect.Bool:
		v.SetBool(bits&1 == 1)
	case v.Kind() == reflect.String:
		v.SetString("\xfftarget"[:bits%8])
	case v.CanInt():
		v.SetInt(int64(bits))
	case v.CanUint():
		v.SetUint(bits)
	default:
		t.Fatalf("a field of type %v needs an encoding, and a case here", v.Type())
	}
}

// TestRecordHasEveryField fails if Attr has a field that inode.numbers lacks.
func TestRecordHasEveryField(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 6))
	var got inode // reused, as in a scan
	for i := range 200 {
		var n inode
		if i%10 > 0 {
			for _, field := range []any{&n.Attr, &n.entries, &n.subdirs, &n.writtenTo, &n.ranges, &n.removed, &n.removedAt, &n.markedForGC,
				&n.lastDir, &n.trashed, &n.expired, &n.countedIn, &n.moreLinks, &n.used, &n.tracked, &n.complete,
				&n.borrowed, &n.copy, &n.quietAt} {
				fill(t, r, reflect.ValueOf(field).Elem())
			}
			n.Subdirs, n.Holes, n.Cached = 0, 0, false // only in replies
			if n.Kind == Dir {
				n.name, n.Target = n.Target, ""
			}
			n.setAppendLock(n.appendLock())
		}
		if err := got.decode(n.ID, n.encode()); err != nil || !reflect.DeepEqual(got, n) {
			t.Fatalf("%+v is read as\n%+v, %v", n, got, err)
		}
	}
}

func TestMalformedRecordFailsTheDatabase(t *testing.T) {
	for name, record := range map[string][]byte{"empty": {}, "cut off": {3, 1}, "unknown field": append(binary.AppendUvarint(nil, 1<<63), 1)} {
		tree := newTree(t)
		tree.store.Set(key(inodeTable, Root), record)
		if _, _ = tree.Stat(Root); tree.Err() == nil {
			t.Errorf("%s: it is accepted", name)
		}
	}
}
