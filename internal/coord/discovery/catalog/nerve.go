package catalog

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
)

// nerve is a record of Airbnb's nerve. It copies values from its configuration, so numbers may be quoted.
type nerve struct {
	Host   string
	Port   json.Number
	Name   string
	Weight json.Number
	Labels any // an object
}

func (v *nerve) instance(base string) Instance {
	port, _ := v.Port.Int64() // 0: none
	i := Instance{ID: cmp.Or(v.Name, base), Host: v.Host, Port: small(int(port))}
	if weight, err := v.Weight.Int64(); err == nil {
		i.weigh(int(weight))
	}
	labels, _ := v.Labels.(map[string]any) // nil: none
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		i.meta(key, text(labels[key]))
		i.tag(text(labels[key]))
	}
	return i
}
