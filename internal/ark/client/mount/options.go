package mount

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Options is a parsed list of mount options, as in the fourth field of /etc/fstab.
type Options struct {
	// Flags are for the kernel, such as noexec.
	Flags []string
	// Settings are Ark's own options in the order given, by the names of the equivalent command-line flags.
	Settings []Setting
}

// Setting is a command-line flag with its value.
type Setting struct{ Flag, Value string }

var (
	// kernelFlags are understood by both mount(2) and fusermount3.
	kernelFlags = strings.Fields("suid nosuid dev nodev exec noexec sync async dirsync atime noatime")
	// ignored options are meant for mount(8), are always in effect, tune access times, which reads never update, or
	// allow what a mount never does.
	ignored = strings.Fields(`defaults auto noauto nofail _netdev user nouser users owner group comment
		default_permissions nonempty relatime norelatime strictatime nostrictatime diratime nodiratime lazytime nolazytime
		iversion noiversion nomand silent loud defer_changes`)
	// switches are Ark's options without a value.
	switches = map[string]Setting{
		"ro": {"read-only", "true"}, "rw": {"read-only", "false"}, "allow_other": {"allow-other", "true"},
	}
	// valued are Ark's options with a value, and an example of each.
	valued = map[string]string{
		"memory": "1GiB", "cache_timeout": "10s", "timeout": "30s", "log_file": "FILE", "log_level": "debug",
		"tls_cert": "FILE", "tls_key": "FILE", "tls_ca": "FILE", "debug_address": "127.0.0.1:6060", "socket": "FILE",
		"subdir": "/projects/a", "metrics_address": ":9409",
	}
)

// ParseOptions parses a comma-separated list. Hyphens and underscores in the names of Ark's options are equivalent.
func ParseOptions(list string) (Options, error) {
	var o Options
	for _, option := range splitOptions(list) {
		name, value, hasValue := strings.Cut(option, "=")
		name = strings.ReplaceAll(name, "-", "_")
		switch {
		case !isKnown(option):
			return o, fmt.Errorf("unknown mount option %q; Ark's options are ro, allow_other, %s",
				option, strings.Join(slices.Sorted(maps.Keys(valued)), ", "))
		case name == "remount":
			return o, fmt.Errorf("mount option %q is not supported; unmount, and mount again with the new options", name)
		case valued[name] != "" && value == "":
			return o, fmt.Errorf("mount option %q needs a value, as in %s=%s", name, name, valued[name])
		case valued[name] != "":
			o.Settings = append(o.Settings, Setting{strings.ReplaceAll(name, "_", "-"), value})
		case isIgnored(name):
		case hasValue:
			return o, fmt.Errorf("mount option %q takes no value", name)
		case slices.Contains(kernelFlags, name):
			o.Flags = append(o.Flags, name)
		default:
			o.Settings = append(o.Settings, switches[name])
		}
	}
	return o, nil
}

// splitOptions splits at the commas that are outside double quotes, as mount(8) does.
func splitOptions(list string) []string {
	var options []string
	quoted, start := false, 0
	for i, r := range list {
		if r == '"' {
			quoted = !quoted
		} else if r == ',' && !quoted {
			options, start = append(options, list[start:i]), i+1
		}
	}
	return slices.DeleteFunc(append(options, list[start:]), func(o string) bool { return o == "" })
}

func isKnown(option string) bool {
	name, _, _ := strings.Cut(option, "=")
	name = strings.ReplaceAll(name, "-", "_")
	_, isSwitch := switches[name]
	return isSwitch || valued[name] != "" || name == "remount" || isIgnored(name) || slices.Contains(kernelFlags, name)
}

func isIgnored(name string) bool {
	return slices.Contains(ignored, name) || strings.HasPrefix(strings.ToLower(name), "x_")
}
