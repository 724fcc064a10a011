package config

import (
	"cmp"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"gopherwood/internal/coord/zoocfg"
	"gopherwood/internal/platform/bytesize"
	"gopherwood/internal/platform/member"
)

// Value is a field of a Config with its parser, and the range of its flag.
type Value struct {
	// MinSize is the lowest value of a flag that takes a size; 0 for other flags.
	MinSize int64

	field    any // a pointer
	parse    parser
	textFlag bool // the flag is a string, which parse reads

	ranged    bool
	low, high int64  // in the unit of the key; from maxInt on there is no upper bound
	advice    string // replaces the usual problem with a flag that is out of range
}

// parser sets a field. A problem, like a warning, continues a sentence that begins with "key=value ".
type parser func(in *input) (problem string)

// input is the value of a key, and what its parser says about it.
type input struct {
	text      string
	strict    bool // ZooKeeper exits if it can't read the value
	restricts bool // a value that is not understood is refused

	warning string
	ignored bool // the key is logged as having no effect
}

// tolerate accepts the value with a warning, because ZooKeeper starts with it.
func (in *input) tolerate(format string, args ...any) (problem string) {
	in.warning = fmt.Sprintf(format, args...)
	return ""
}

func (in *input) integer() (int64, bool) { return zoocfg.ParseInt(in.text, in.strict) }

const maxInt = math.MaxInt32

// custom is a value with a parser of its own.
func custom[T any](field *T, parse parser) Value { return Value{field: field, parse: parse} }

// flagRange gives the flag another range than the key, or another message.
func (v Value) flagRange(low, high int64, advice string) Value {
	v.ranged, v.low, v.high, v.advice = true, low, high, advice
	return v
}

// then runs a function after each value that was accepted.
func (v Value) then(after func(in *input)) Value {
	parse := v.parse
	v.parse = func(in *input) string {
		problem := parse(in)
		if problem == "" {
			after(in)
		}
		return problem
	}
	return v
}

// checkRange checks the argument of a flag.
func (v Value) checkRange(arg any) (problem string) {
	if !v.ranged {
		return ""
	}
	n, low, high := reflect.ValueOf(arg).Convert(reflect.TypeFor[int64]()).Int(), v.low, v.high
	show := func(n int64) any { return n }
	if _, ok := v.field.(*time.Duration); ok {
		low, high = low*int64(time.Millisecond), high*int64(time.Millisecond)
		show = func(n int64) any { return time.Duration(n) }
	}
	switch {
	case n >= low && (n <= high || v.high >= maxInt):
		return ""
	case v.high >= maxInt:
		return cmp.Or(v.advice, fmt.Sprintf("is out of range; use %v or more", show(low)))
	}
	return cmp.Or(v.advice, fmt.Sprintf("is out of range; use %v to %v", show(low), show(high)))
}

// integer is the type of a numeric field. For a time.Duration, the key and the range count milliseconds.
type integer interface {
	~int | ~int32 | ~int64 | ~uint64
}

// converter turns the number of a key into that of its field.
type converter func(int64) int64

// setNumber applies the converters, and sets the field. In a range that begins with -1, that number is ZooKeeper's word
// for the default or for none, which is zero here.
func setNumber[T integer](field *T, n, low int64, convert ...converter) {
	if low == -1 {
		n = max(n, 0)
	}
	for _, f := range convert {
		n = f(n)
	}
	if _, ok := any(field).(*time.Duration); ok {
		n *= int64(time.Millisecond)
	}
	*field = T(n)
}

// outside says what becomes of a number outside the range of a key.
type outside int

const (
	refuse outside = iota
	clamp          // it counts as the nearest one inside, for ZooKeeper accepts any number
	ignore         // as ZooKeeper does
)

// number takes a number from low to high.
func number[T integer](field *T, policy outside, low, high int64, unit string, convert ...converter) Value {
	return custom(field, func(in *input) string {
		n, ok := in.integer()
		nearest := min(max(n, low), high)
		switch {
		case !ok && in.strict, ok && n != nearest && policy == refuse:
			return fmt.Sprintf("is not a number %s; give one from %d to %d", unit, low, high)
		case !ok && in.restricts:
			return "is not a number " + unit
		case !ok:
			return in.tolerate("is not a number %s, so the default applies, as in ZooKeeper", unit)
		case n != nearest && policy == ignore:
			return in.tolerate("is not a number %s from %d to %d, so the default applies, as in ZooKeeper",
				unit, low, high)
		}
		setNumber(field, nearest, low, convert...)
		if n != nearest {
			return in.tolerate("counts as %d; give a number %s from %d to %d", nearest, unit, low, high)
		}
		return ""
	}).flagRange(low, high, "")
}

// exact refuses whatever is not a number in the range. It suits new keys, for which no file relies on a default.
func exact[T integer](field *T, low, high int64, problem string) Value {
	return custom(field, func(in *input) string {
		n, ok := in.integer()
		if !ok || n < low || n > high {
			return problem
		}
		setNumber(field, n, low)
		return ""
	}).flagRange(low, high, "")
}

// ranged is the value of a numeric flag without a key.
func ranged[T integer](field *T, low, high int64, advice string) Value {
	return custom(field, nil).flagRange(low, high, advice)
}

func port(field *int, lowest int64) Value {
	v := exact(field, lowest, math.MaxUint16, "is not a port; give a number from 1 to 65535")
	return v.flagRange(lowest, math.MaxUint16, "is not a port; use 1 to 65535")
}

// fraction takes a number from low to 1.
func fraction(field *float64, low float64) Value {
	return custom(field, func(in *input) string {
		f, err := strconv.ParseFloat(in.text, 64)
		switch {
		case err != nil:
			return "is not a fraction; give a number from 0 to 1, such as 0.02"
		case math.IsNaN(f):
			return in.tolerate("is not a fraction, so the default applies; give a number from 0 to 1, such as 0.02")
		}
		*field = min(max(f, low), 1)
		if *field != f && f != 0 {
			return in.tolerate("counts as %v; give a number from 0 to 1", *field)
		}
		return ""
	})
}

func boolean(field *bool) Value {
	return custom(field, func(in *input) string {
		on := strings.EqualFold(in.text, "true")
		known := on || strings.EqualFold(in.text, "false")
		if !known && (in.strict || in.restricts) {
			return "is neither true nor false; give one of them"
		}
		*field = on
		if !known {
			return in.tolerate("counts as false, as in ZooKeeper; give true or false")
		}
		return ""
	})
}

// negated is a boolean key whose field says the opposite.
func negated(field *bool) Value {
	return boolean(field).then(func(*input) { *field = !*field })
}

// literal is a boolean key of which ZooKeeper recognizes only the value on, letter by letter.
func literal(field *bool, on, off string) Value {
	return custom(field, func(in *input) string {
		*field = in.text == on
		if in.text != on && in.text != off {
			return in.tolerate("counts as %s, as in ZooKeeper, which recognizes only %s; give one of them", off, on)
		}
		return ""
	})
}

// text takes a string that is not empty.
func text(field *string) Value {
	return custom(field, func(in *input) string {
		switch {
		case in.text == "" && in.strict:
			return "is empty; give a value or remove it"
		case in.text == "":
			return in.tolerate("is empty and is ignored; give a value or remove it")
		}
		*field = in.text
		return ""
	})
}

// optional takes any string.
func optional(field *string) Value {
	return custom(field, func(in *input) string {
		*field = in.text
		return ""
	})
}

// list appends comma-separated items.
func list(field *[]string) Value {
	return custom(field, func(in *input) string {
		*field = append(*field, in.items()...)
		return ""
	})
}

func (in *input) items() (items []string) {
	for item := range strings.SplitSeq(in.text, ",") {
		item = strings.TrimSpace(item)
		if item != "" {
			items = append(items, item)
		}
	}
	return items
}

// host takes a name or an address of this machine.
func host(field *string) Value {
	return custom(field, func(in *input) string {
		if in.text == "" {
			*field = zoocfg.Loopback
			return in.tolerate("is empty, which is %s for Java: no other machine can connect; "+
				"give an address, or remove it", *field)
		}
		*field = member.Host(in.text)
		return ""
	})
}

// textual is a value whose flag is a string in the syntax of the key.
func textual[T any](field *T, parse func(text string) (value T, problem string)) Value {
	return Value{field: field, textFlag: true, parse: func(in *input) (problem string) {
		*field, problem = parse(in.text)
		return problem
	}}
}

// size takes a number of bytes with a unit, from low on.
func size(field *int64, low int64, problem string) Value {
	v := custom(field, func(in *input) string {
		n, err := bytesize.Parse(in.text)
		if err != nil || n < low {
			return problem
		}
		*field = n
		return ""
	})
	v.MinSize = low
	return v
}

// only sets no field, and refuses all but the harmless values, in any case.
func only(problem string, harmless ...string) Value {
	return Value{parse: func(in *input) string {
		if slices.ContainsFunc(harmless, func(value string) bool { return strings.EqualFold(in.text, value) }) {
			return ""
		}
		return problem
	}}
}
