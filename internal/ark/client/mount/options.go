package mount

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"regexp"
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

var errUnknownOption = errors.New("unknown mount option")

// ParseOptions parses a comma-separated list. Hyphens and underscores in the names of Ark's options are equivalent.
func ParseOptions(list string) (Options, error) {
	var o Options
	for _, option := range splitOptions(list) {
		name, value, hasValue := strings.Cut(option, "=")
		name = strings.ReplaceAll(name, "-", "_")
		switch {
		case name == "remount":
			return o, fmt.Errorf("mount option %q is not supported; unmount, and mount again with the new options", name)
		case valued[name] != "" && value == "":
			return o, fmt.Errorf("mount option %q needs a value, as in %s=%s", name, name, valued[name])
		case valued[name] != "":
			o.Settings = append(o.Settings, Setting{strings.ReplaceAll(name, "_", "-"), value})
		case slices.Contains(ignored, name) || strings.HasPrefix(strings.ToLower(name), "x_"):
		case switches[name] == Setting{} && !slices.Contains(kernelFlags, name):
			return o, fmt.Errorf("%w %q; Ark's options are ro, allow_other, %s",
				errUnknownOption, option, strings.Join(slices.Sorted(maps.Keys(valued)), ", "))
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
	return regexp.MustCompile(`("[^"]*"?|[^",])+`).FindAllString(list, -1)
}

// HelperName is the name under which mount(8) runs the program for the file system type "ark".
const HelperName = "mount.ark"

// Call is what mount(8) asks a helper to do.
type Call struct {
	Source, Dir string
	Options     string // for ParseOptions
	Fake        bool   // only check the options
	Verbose     bool
}

// ParseCall parses the arguments of mount.ark. With -s, it drops unknown options.
func ParseCall(args []string) (Call, error) {
	const usage = "usage: " + HelperName + " HOST:PORT[,HOST:PORT...] DIR [-sfnv] [-o OPTIONS]"
	var (
		c                 Call
		operands, options []string
		sloppy            bool
	)
	for i := 0; i < len(args); i++ {
		switch arg := args[i]; {
		case !strings.HasPrefix(arg, "-"):
			operands = append(operands, arg)
		case arg == "-N":
			return c, errors.New("-N is not supported; run mount in that namespace with nsenter")
		case (arg == "-o" || arg == "-t") && i+1 < len(args):
			if i++; arg == "-o" {
				options = append(options, splitOptions(args[i])...)
			}
		case strings.HasPrefix(arg, "-o") && arg != "-o":
			options = append(options, splitOptions(arg[2:])...)
		case arg != "-" && strings.Trim(arg[1:], "sfnv") == "":
			sloppy = sloppy || strings.Contains(arg, "s")
			c.Fake = c.Fake || strings.Contains(arg, "f")
			c.Verbose = c.Verbose || strings.Contains(arg, "v")
		default:
			return c, fmt.Errorf("unexpected argument %q; %s", arg, usage)
		}
	}
	if len(operands) != 2 {
		return c, errors.New(usage)
	}
	if sloppy {
		options = slices.DeleteFunc(options, func(o string) bool {
			_, err := ParseOptions(o)
			return errors.Is(err, errUnknownOption)
		})
	}
	c.Source, c.Dir, c.Options = operands[0], operands[1], strings.Join(options, ",")
	return c, nil
}

// ParseFuseCall recognizes the arguments with which mount.fuse3 runs the program for the type fuse.gopherwood.
//
// It drops suid and dev, which mount.fuse3 adds unless told otherwise: with them, anyone who can write to the cluster
// could become root on this host.
func ParseFuseCall(args []string) (Call, bool) {
	if len(args) != 4 || strings.HasPrefix(args[0], "-") || !path.IsAbs(args[1]) || args[2] != "-o" {
		return Call{}, false
	}
	options := slices.DeleteFunc(splitOptions(args[3]), func(o string) bool { return o == "suid" || o == "dev" })
	return Call{Source: args[0], Dir: args[1], Options: strings.Join(options, ",")}, true
}
