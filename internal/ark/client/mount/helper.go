package mount

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
)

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
		options = slices.DeleteFunc(options, func(o string) bool { return !isKnown(o) })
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
