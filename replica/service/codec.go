package service

import (
	"encoding"
	"fmt"
	"math"
	"math/big"
	"reflect"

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
			hidden := f.Tag.Get("cbor") == "-" || f.Tag.Get("cbor") == "" && f.Tag.Get("json") == "-"
			if f.Name != "_" && (hidden || !f.IsExported() && !promotes) {
				panic(fmt.Sprintf(`service: %s.%s would be lost; it must be exported, and not tagged "-"`, path, f.Name))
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
