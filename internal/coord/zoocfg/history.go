package zoocfg

import (
	"errors"
	"strconv"
	"strings"
	"time"
	"unicode"

	"gopherwood/history/change"
	"gopherwood/internal/platform/bytesize"
	"gopherwood/zk"
)

// History is the keys history.*, which ZooKeeper does not have. A bound of 0, if it is given, disables history.
type History struct {
	MaxAge   time.Duration
	MaxBytes int64
	Exclude  []string
}

// The lowest bounds that are accepted. Lower ones are most likely a wrong unit, and would delete the history.
const (
	minHistoryAge   = time.Second
	minHistoryBytes = 1 << 20
)

// ParseHistoryAge parses a duration such as 7d. Like those of the next two functions, its error continues a sentence that
// begins with the setting and its value.
func ParseHistoryAge(text string) (time.Duration, error) {
	d, err := change.ParseDuration(text)
	if err != nil || d != 0 && d < minHistoryAge {
		return 0, errors.New("is not a duration of at least 1s; give one such as 12h or 7d, or 0 to disable history")
	}
	return d, nil
}

// ParseHistoryBytes parses a size such as 4GiB.
func ParseHistoryBytes(text string) (int64, error) {
	size, err := bytesize.Parse(text)
	if err != nil || (size != 0 && size < minHistoryBytes) {
		return 0, errors.New("is not a size of at least 1MiB; give one such as 512MiB or 4GiB, or 0 to disable history")
	}
	return size, nil
}

// historyExcludeKey may be given several times, and all of its paths apply.
const historyExcludeKey = "history.exclude"

// CheckHistoryPath checks a subtree to be excluded. A comment or a second path would make it a valid path that matches
// nothing.
func CheckHistoryPath(path string) error {
	if strings.ContainsAny(path, "#,;|") || strings.Contains(path, ":/") || strings.ContainsFunc(path, unicode.IsSpace) {
		return errors.New("looks like several paths, or has a comment; give one path for each entry, " +
			"and exclude the parent of a znode with such a name")
	}
	if zk.ValidatePath(path) != nil {
		return errors.New("is not a znode path; give one such as /app/secrets, without a trailing slash")
	}
	return nil
}

// A mistake in these keys stops the server: a default might record secrets, or delete history.

func setHistoryAge(c *Config, v string) (bad string) {
	var err error
	c.History.MaxAge, err = ParseHistoryAge(v)
	return sentence(err)
}

func setHistoryBytes(c *Config, v string) (bad string) {
	var err error
	c.History.MaxBytes, err = ParseHistoryBytes(v)
	return sentence(err)
}

func setHistoryExclude(c *Config, v string) (bad string) {
	for path := range strings.SplitSeq(v, ",") {
		if path = strings.TrimSpace(path); path == "" {
			continue
		}
		if err := CheckHistoryPath(path); err != nil {
			return "has " + strconv.Quote(path) + ", which " + err.Error()
		}
		c.History.Exclude = append(c.History.Exclude, path)
	}
	return ""
}

func sentence(err error) string {
	if err != nil {
		return err.Error()
	}
	return ""
}
