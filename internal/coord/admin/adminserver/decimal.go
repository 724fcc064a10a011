package adminserver

import (
	"math"
	"strconv"
	"strings"
)

// decimal is a number that is a Java double in ZooKeeper; NaN is one. It is written with one to four digits behind the point, also
// when it is whole: monitors learn a figure's type from the first value that they see.
type decimal float64

// String implements fmt.Stringer.
func (d decimal) String() string {
	t := strings.TrimRight(strconv.FormatFloat(float64(d), 'f', 4, 64), "0")
	if strings.HasSuffix(t, ".") {
		t += "0"
	}
	return t
}

// MarshalJSON implements json.Marshaler.
func (d decimal) MarshalJSON() ([]byte, error) {
	if math.IsNaN(float64(d)) {
		return []byte(`"NaN"`), nil // as Jackson has it
	}
	return []byte(d.String()), nil
}
