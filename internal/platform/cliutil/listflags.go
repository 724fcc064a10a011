package cliutil

import (
	"errors"
	"slices"

	"github.com/spf13/pflag"
)

// listFlags are the names of the flags that take a comma-separated list as one string.
var listFlags = []string{
	"acl", "admin", "admin-hosts", "dns-zone", "follow", "from", "gone", "masters", "names", "options", "peers",
	"server", "servers",
}

// RefuseRepeatedList makes a list flag refuse a second value, which would replace the first. It leaves other flags
// alone, including those that collect their values.
func RefuseRepeatedList(f *pflag.Flag) {
	if f.Value.Type() == "string" && slices.Contains(listFlags, f.Name) {
		f.Value = &onceValue{Value: f.Value}
	}
}

type onceValue struct {
	pflag.Value
	given bool
}

func (v *onceValue) Set(text string) error {
	if v.given && text != v.String() {
		return errors.New("the flag is repeated; give it once, with commas between the items")
	}
	v.given = true
	return v.Value.Set(text)
}
