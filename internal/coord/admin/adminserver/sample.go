package adminserver

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"gopherwood/internal/coord/server/metrics"
)

// sample is one figure with its name.
type sample struct {
	name  string
	value any // int64, int, float64, string, metrics.Summary, or metrics.ByKey of int64 or of metrics.Summary
	kind  kind
	help  string
}

// kind is what a figure's value means.
type kind uint8

const (
	gauge   kind = iota
	counter      // only grows, until it is reset
	text         // for people
)

// mntrQuantiles are those that ZooKeeper's default provider shows of a summary, and how it calls them.
var mntrQuantiles = []struct {
	name string
	q    float64
}{{"p50", 0.5}, {"p95", 0.95}, {"p99", 0.99}, {"p999", 0.999}}

// each yields a sample as ZooKeeper's mntr shows it: a summary as several figures (AvgMinMaxCounter,
// AvgMinMaxPercentileCounter), and with a key in front of the name.
func (m *sample) each(yield func(name string, value any)) {
	switch v := m.value.(type) {
	case metrics.Keyed:
		v.Each(func(key string, value int64) { yield(key+"_"+m.name, value) })
	case metrics.ByKey[metrics.Summary]:
		v.Each(func(key string, s metrics.Summary) { eachOf(&s, key+"_"+m.name, yield) })
	case metrics.Summary:
		eachOf(&v, m.name, yield)
	case float64:
		yield(m.name, decimal(v))
	default:
		yield(m.name, v)
	}
}

// eachOf yields a summary. Its extremes and its sum are whole numbers, rounded so that the mean lies between them.
func eachOf(v *metrics.Summary, name string, yield func(name string, value any)) {
	yield("avg_"+name, decimal(v.Mean()))
	yield("min_"+name, int64(v.Low))
	yield("max_"+name, int64(math.Ceil(v.High)))
	yield("cnt_"+name, v.Count)
	yield("sum_"+name, int64(math.Ceil(v.Sum)))
	if v.Basic {
		return
	}
	for _, q := range mntrQuantiles {
		value := int64(0)
		if v.Quantile != nil {
			value = int64(math.Round(v.Quantile(q.q)))
		}
		yield(q.name+"_"+name, value)
	}
}

// eachDecimal yields a sample as mntr shows it with ZooKeeper's Prometheus provider: under the names that /metrics has,
// and every number as a decimal one. all says that it has no other names without that provider.
func (m *sample) eachDecimal(yield func(name string, value any)) (all bool) {
	summary := func(key string, v *metrics.Summary) {
		quantiles := quantilesOf(v)
		for _, q := range slices.Sorted(maps.Keys(quantiles)) {
			yield(fmt.Sprintf("%s{%squantile=\"%v\"}", m.name, key, q), decimal(quantiles[q]))
		}
		labels := ""
		if key != "" {
			labels = "{" + strings.TrimSuffix(key, ",") + "}"
		}
		yield(m.name+"_count"+labels, decimal(v.Count))
		yield(m.name+"_sum"+labels, decimal(v.Sum))
	}
	switch v := m.value.(type) {
	case int:
		yield(m.name, decimal(v))
		return true
	case int64:
		yield(m.name, decimal(v))
		return true
	case metrics.Summary:
		summary("", &v)
	case metrics.ByKey[metrics.Summary]:
		v.Each(func(key string, s metrics.Summary) { summary(`key="`+key+`",`, &s) })
	case metrics.Keyed:
		v.Each(func(key string, value int64) { yield(m.name+`{key="`+key+`"}`, decimal(value)) })
	}
	return false
}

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
