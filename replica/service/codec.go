package service

import (
	"cmp"
	"encoding"
	"fmt"
	"math"
	"math/big"
	"reflect"
	"strings"

	"github.com/fxamacker/cbor/v2"
)

// Commands, replies, events and snapshots are CBOR, with the same bytes for equal values.
var (
	encoder = must(cbor.EncOptions{Sort: cbor.SortBytewiseLexical, Time: cbor.TimeRFC3339Nano}.EncMode())
	lenient = newDecoder(math.MaxUint16, cbor.ExtraDecErrorNone)
	strict  = newDecoder(maxArgumentDepth, cbor.ExtraDecErrorUnknownField) // for arguments
)

func newDecoder(depth int, refused cbor.ExtraDecErrorCond) cbor.DecMode {
	return must(cbor.DecOptions{
		MaxArrayElements: math.MaxInt32, MaxMapPairs: math.MaxInt32, MaxNestedLevels: depth,
		UTF8: cbor.UTF8DecodeInvalid, ExtraReturnErrors: refused,
	}.DecMode())
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(fmt.Sprint("service: ", err))
	}
	return v
}

// mustBeEncodable panics if a value of the type would not be the same after it was encoded and decoded.
func mustBeEncodable[T any]() {
	t := reflect.TypeFor[T]()
	checkEncodable(t, t.String(), map[reflect.Type]bool{reflect.TypeFor[big.Int](): true})
}

func checkEncodable(t reflect.Type, path string, seen map[reflect.Type]bool) {
	pointer := reflect.PointerTo(t)
	if seen[t] || pointer.Implements(reflect.TypeFor[cbor.Unmarshaler]()) ||
		pointer.Implements(reflect.TypeFor[encoding.BinaryUnmarshaler]()) {
		return
	}
	seen[t] = true
	switch t.Kind() {
	case reflect.Interface, reflect.Func, reflect.Chan, reflect.UnsafePointer, reflect.Uintptr,
		reflect.Complex64, reflect.Complex128:
		panic(fmt.Sprintf("service: %s cannot be encoded, because it has the type %s", path, t))
	case reflect.Map:
		checkEncodable(t.Key(), path, seen)
		checkEncodable(t.Elem(), path, seen)
	case reflect.Pointer, reflect.Slice, reflect.Array:
		checkEncodable(t.Elem(), path, seen)
	case reflect.Struct:
		for f := range t.Fields() {
			promotes := f.Anonymous && f.Type.Kind() == reflect.Struct
			tag := cmp.Or(f.Tag.Get("cbor"), f.Tag.Get("json"))
			if f.Name != "_" && (tag == "-" || !f.IsExported() && !promotes) {
				panic(fmt.Sprintf(`service: %s.%s would be lost; it must be exported, and not tagged "-"`, path, f.Name))
			}
			if f.Type.Kind() == reflect.Map && strings.Contains(tag, ",omitempty") {
				panic(fmt.Sprintf("service: %s.%s would be decoded as nil if it is empty; use omitzero", path, f.Name))
			}
			checkEncodable(f.Type, path+"."+f.Name, seen)
		}
	}
}

// makeMaps makes a nil map, and those among the fields of a struct.
func makeMaps(v reflect.Value) {
	switch {
	case v.Kind() == reflect.Map && v.IsNil() && v.CanSet():
		v.Set(reflect.MakeMap(v.Type()))
	case v.Kind() == reflect.Struct:
		for _, field := range v.Fields() {
			makeMaps(field)
		}
	}
}

// item is one encoded value. Unlike cbor.RawMessage, it can be the key of a map.
type item string

func (i *item) UnmarshalCBOR(b []byte) error {
	*i = item(b)
	return nil
}

// decodeState refuses data for which the state has no field, because the next snapshot would lose them. The unused
// fields of a later release are no such data.
func decodeState(encoded item, state any) error {
	err := lenient.Unmarshal([]byte(encoded), state)
	if err != nil {
		return err
	}
	kept, err := encoder.Marshal(state)
	if path, lost := findLost(encoded, item(kept)); err == nil && lost {
		return fmt.Errorf("this release has no field for the snapshot's %T%s; run the release that wrote it. If that "+
			`was a mistake, run "gopherwood cluster set-aside" on this member's directory`, state, path)
	}
	return err
}

// findLost returns the path of a value other than zero that was in a state, and is no longer.
func findLost(was, is item) (path string, lost bool) {
	var before, after map[item]item
	var oldList, newList []item
	switch {
	case was == is:
	case lenient.Unmarshal([]byte(was), &before) == nil:
		_ = lenient.Unmarshal([]byte(is), &after) // it may be absent
		for key, value := range before {
			if path, lost = findLost(value, after[key]); lost {
				name, _ := cbor.Diagnose([]byte(key))
				return "[" + name + "]" + path, true
			}
		}
	case lenient.Unmarshal([]byte(was), &oldList) == nil:
		_ = lenient.Unmarshal([]byte(is), &newList) // likewise
		newList = append(newList, make([]item, len(oldList))...)
		for i := 0; i < len(oldList) && !lost; i++ {
			path, lost = findLost(oldList[i], newList[i])
		}
	case is == "":
		var value any
		lost = lenient.Unmarshal([]byte(was), &value) != nil || value != nil && !reflect.ValueOf(value).IsZero()
		if data, isBytes := value.([]byte); isBytes { // such as an array
			lost = strings.Trim(string(data), "\x00") != ""
		}
	}
	return path, lost
}
