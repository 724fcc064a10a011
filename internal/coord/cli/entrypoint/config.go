package entrypoint

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"gopherwood/internal/coord/config"
	"gopherwood/internal/coord/zoocfg"
	"gopherwood/internal/platform/member"
)

// line is a line of a zoo.cfg, and the variable that it comes from, for errors.
type line struct {
	variable, key, value string
	raw                  bool // the value is in the file's own format already
}

// lines are a zoo.cfg in the making.
type lines []line

// set adds a key, or replaces its value.
func (l *lines) set(variable, key, value string) {
	l.put(line{variable: variable, key: key, value: value})
}

func (l *lines) put(s line) {
	if i := slices.IndexFunc(*l, func(other line) bool { return other.key == s.key }); i >= 0 {
		(*l)[i] = s
		return
	}
	*l = append(*l, s)
}

// escapes put a value into the properties format, where a backslash escapes.
var escapes = strings.NewReplacer(`\`, `\\`, "\n", `\n`, "\r", `\r`)

// text is the file. Each setting has exactly one line, so that an error's line leads back to its variable.
func (l lines) text() string {
	var b strings.Builder
	for _, s := range l {
		value := s.value
		if !s.raw {
			value = escapes.Replace(value)
		}
		fmt.Fprintf(&b, "%s=%s\n", s.key, value)
	}
	return b.String()
}

// generator returns the lines of a zoo.cfg that will be in dir.
type generator func(id, dir string) (lines, error)

// ensureFiles writes zoo.cfg and myid, unless they are there.
func (c *call) ensureFiles(conf, data, idVariable string, generate generator, others []foreign) error {
	id, isNew, err := c.identity(data, idVariable)
	if err != nil {
		return err
	}
	file, err := c.prepareConfig(conf, "zoo.cfg")
	if err != nil {
		return err
	}
	if !exists(file) {
		l, err := generate(id, filepath.Dir(file))
		if err != nil {
			return err
		}
		if err := c.writeConfig(file, id, l, others); err != nil {
			return err
		}
	}
	if !isNew {
		return nil
	}
	return writeIdentity(data, id)
}

// writeConfig makes the file for the server with the number id if all of it is right, and no variable of another image
// contradicts it. Otherwise the error names the variable.
func (c *call) writeConfig(file, id string, l lines, others []foreign) error {
	draft := file + ".new"
	if err := os.WriteFile(draft, []byte(l.text()), 0o640); err != nil {
		return cannotWrite(filepath.Dir(file), "or mount a "+filepath.Base(file)+" at "+file, err)
	}
	cfg, err := l.load(draft)
	if err == nil {
		err = c.checkForeign(others, outcome{id, l, cfg})
	}
	if err == nil {
		err = l.checkListed(cfg, id)
	}
	if err != nil {
		_ = os.Remove(draft)
		return err
	}
	return os.Rename(draft, file)
}

// load reads the draft as the server will.
func (l lines) load(draft string) (*config.Config, error) {
	cfg, err := config.Load(draft)
	if wrong, ok := errors.AsType[*zoocfg.Error](err); ok && wrong.File == draft {
		if wrong.Line > 0 {
			return nil, fmt.Errorf("%s: %s", l[wrong.Line-1].variable, wrong.Text)
		}
		return nil, errors.New(wrong.Text)
	}
	return cfg, err
}

// checkListed refuses a list of servers without this one.
func (l lines) checkListed(cfg *config.Config, id string) error {
	all := cfg.ZooCfg.Servers
	if len(all) == 0 || slices.ContainsFunc(all, func(s member.Line) bool { return fmt.Sprint(s.ID) == id }) {
		return nil
	}
	variable := "dynamicConfigFile"
	if i := slices.IndexFunc(l, func(s line) bool { return strings.HasPrefix(s.key, "server.") }); i >= 0 {
		variable = l[i].variable
	}
	return fmt.Errorf("this is server %s, and %s has only %s; correct it, or the server ID",
		id, variable, zoocfg.ServerIDs(all))
}

// isLoneOfficialServer says whether a list is a single server in the official image's format. The other images run
// standalone with one server, whatever its format.
func isLoneOfficialServer(servers []string) bool {
	return len(servers) == 1 && strings.HasPrefix(servers[0], "server.") && strings.Contains(servers[0], "=")
}

// cannotWrite says why a folder can't be written to, and what helps; alternative may add another way. Other errors,
// and nil, stay as they are.
func cannotWrite(dir, alternative string, err error) error {
	if alternative != "" {
		alternative = ", " + alternative
	}
	switch {
	case errors.Is(err, syscall.EROFS):
		return fmt.Errorf("%s is read-only; mount a volume there that can be written to%s", dir, alternative)
	case errors.Is(err, fs.ErrPermission):
		owner := ""
		if info, statErr := os.Stat(dir); statErr == nil {
			if s, ok := info.Sys().(*syscall.Stat_t); ok {
				owner = fmt.Sprintf(" It belongs to user %d: start the container as that one, or", s.Uid)
			}
		}
		return fmt.Errorf("user %d may not write to %s.%s give the directory to user %d (chown)%s", os.Getuid(), dir, owner, os.Getuid(), alternative)
	case errors.Is(err, syscall.ENOSPC):
		return fmt.Errorf("the disk of %s is full; free space", dir)
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%s is missing; mount a volume there%s", dir, alternative)
	}
	return err
}

// identity is a server's number: that of the file myid if it is there, else what the variable says, else 1.
func (c *call) identity(dataDir, variable string) (id string, isNew bool, err error) {
	told := c.getenv(variable)
	if _, ok := member.ParseNumber(told); told != "" && !ok {
		return "", false, fmt.Errorf("%s=%s is not a server ID; give one from 0 to %d", variable, told, member.MaxNumber)
	}
	number, found, err := zoocfg.ReadMyID(dataDir)
	if !found {
		return cmp.Or(told, "1"), true, err
	}
	id = strconv.FormatUint(number, 10)
	if told != "" && told != id {
		c.say("%s says that this is server %s, and %s=%s; the file takes precedence",
			filepath.Join(dataDir, "myid"), id, variable, told)
	}
	return id, false, nil
}

// writeIdentity writes myid, and so finds out whether the data can be written.
func writeIdentity(dataDir, id string) error {
	return cannotWrite(dataDir, "", os.WriteFile(filepath.Join(dataDir, "myid"), []byte(id+"\n"), 0o644))
}
