package zkcli

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"gopherwood/client"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/zk"
)

// The exit codes of ZooKeeper's shell.
const (
	exitFailed   = 1
	exitNotFound = 127
)

// failure is an error in the words of ZooKeeper's shell.
type failure struct {
	text  string
	code  int
	fatal bool // there it is an exception that nobody catches: the rest of a script is not run
}

// Error implements error.
func (f *failure) Error() string { return f.text }

func failf(format string, args ...any) error {
	return &failure{text: fmt.Sprintf(format, args...), code: exitFailed}
}

func fatalf(format string, args ...any) error {
	return &failure{text: fmt.Sprintf(format, args...), code: exitFailed, fatal: true}
}

// aboutPath are the errors whose message ends with the path (CliWrapperException).
var aboutPath = map[zk.Code]string{
	zk.ErrNoNode: "Node does not exist: ", zk.ErrNodeExists: "Node already exists: ", zk.ErrNotEmpty: "Node not empty: ",
	zk.ErrNoChildrenForEphemerals: "Ephemerals cannot have children: ", zk.ErrInvalidACL: "Acl is not valid : ",
	zk.ErrNoAuth: "Insufficient permission : ", zk.ErrBadVersion: "version No is not valid : ", zk.ErrQuotaExceeded: "Quota has exceeded : ",
	zk.ErrBadArguments: "Arguments are not valid : ", zk.ErrNotReadOnly: "Not a read-only call: ",
	// Those of a reconfig have no path. Scripts match them, so the spelling stays.
	zk.ErrReconfigInProgress: "Another reconfiguration is in progress -- concurrent reconfigs not supported (yet)",
	zk.ErrNewConfigNoQuorum: "No quorum of new config is connected and up-to-date with the leader of last commmitted config - " +
		"try invoking reconfiguration after new servers are connected and synced",
}

// codeNames are what the Java client calls the others (KeeperException.getCodeMessage).
var codeNames = map[zk.Code]string{
	zk.ErrConnectionLoss: "ConnectionLoss", zk.ErrSessionExpired: "Session expired", zk.ErrSessionMoved: "Session moved", zk.ErrAuthFailed: "AuthFailed",
	zk.ErrUnimplemented: "Unimplemented", zk.ErrNoWatcher: "No such watcher", zk.ErrReconfigDisabled: "Reconfig is disabled",
	zk.ErrEphemeralOnLocalSession: "Ephemeral node on local session", zk.ErrSessionClosedRequireSASL: "Session closed because client failed to authenticate",
	zk.ErrInvalidACL: "InvalidACL", zk.ErrNoAuth: "NoAuth", zk.ErrBadVersion: "BadVersion", zk.ErrNoNode: "NoNode",
}

// failureOf puts an error into ZooKeeper's words, where it has some.
func failureOf(err error) *failure {
	if f, ok := errors.AsType[*failure](err); ok {
		return f
	}
	if errors.Is(err, context.Canceled) {
		return &failure{text: "Interrupted", code: exitFailed}
	}
	f := &failure{text: cliutil.Explain(err), code: exitFailed}
	e, ok := errors.AsType[*client.Error](err)
	if !ok {
		return f
	}
	path := cliutil.Escaped(e.Path)
	if e.Op == "reconfig" {
		path = ""
	}
	switch code, _ := errors.AsType[zk.Code](err); {
	case aboutPath[code] != "":
		f.text = aboutPath[code] + path
	case codeNames[code] != "":
		f.text = keeperText(code, path)
	}
	return f
}

// keeperText is the message of a KeeperException.
func keeperText(code zk.Code, path string) string {
	if path != "" {
		path = " for " + path
	}
	return "KeeperErrorCode = " + codeNames[code] + path
}

// checkPath refuses a malformed path. That of a sequential node may end where its number will be.
func checkPath(path string, sequential bool) error {
	if sequential {
		path += "1"
	}
	switch {
	case path == "":
		return failf("Path length must be > 0")
	case path[0] != '/':
		return failf("Path must start with / character")
	case path != zk.Root && strings.HasSuffix(path, "/"):
		return failf("Path must not end with / character")
	}
	chars := []rune(path + "/")
	for i, begin := 1, 1; i < len(chars) && path != zk.Root; i++ {
		reason, at := "", i
		switch c, name := chars[i], string(chars[begin:i]); {
		case c == '/' && name == "":
			reason = "empty node name specified"
		case c == '/' && (name == "." || name == ".."):
			reason, at = "relative paths not allowed", i-1
		case c == '/':
			begin = i + 1
		case c == 0:
			reason = "null character not allowed"
		case c <= 0x1f, c >= 0x7f && c <= 0x9f, c >= 0xd800 && c <= 0xf8ff, c >= 0xfff0:
			reason = "invalid character"
		}
		if reason != "" {
			return failf(`Invalid path string "%s" caused by %s @%d`, cliutil.Escaped(path), reason, at)
		}
	}
	return nil
}
