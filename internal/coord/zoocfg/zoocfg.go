package zoocfg

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/textfile"
)

// maxFileBytes bounds a configuration file.
const maxFileBytes = 1 << 20

// Config is what the files say about the data and the servers. What they do not say is zero.
type Config struct {
	Text            string // of zoo.cfg
	DataDir         string
	DataLogDir      string // "" is DataDir
	DynamicFile     string // with the server lines; "": they are in zoo.cfg
	ClientAddress   string // clientPortAddress, if it is not empty
	ReconfigEnabled bool
	Observer        bool          // peerType
	Servers         []member.Line // by id
	MyID            uint64
	HasMyID         bool
	Warnings        []string // about lines that are repeated, or have several addresses

	quorum hierarchy
}

// Error is a mistake in a configuration, as one sentence.
type Error struct {
	File string
	Line int    // 0: the file as a whole
	Text string // names the key and what would be right
}

// Error is "file:line: text".
func (e *Error) Error() string {
	if e.Line == 0 {
		return e.File + ": " + e.Text
	}
	return fmt.Sprintf("%s:%d: %s", e.File, e.Line, e.Text)
}

// Load reads a zoo.cfg, its dynamicConfigFile and myid. It checks only the server list. The error is an *Error.
func Load(path string) (*Config, error) {
	c := &Config{}
	if err := c.Read(path, "", func(Property) error { return nil }); err != nil {
		return nil, err
	}
	return c, nil
}

// Read is Load that passes each line to set, except for the server list. Of a key that is set twice it passes only the
// last line, unless that is the repeatable one.
func (c *Config) Read(path, repeatable string, set func(Property) error) (err error) {
	if err := c.readFile(path, false, repeatable, set); err != nil {
		return err
	}
	if c.DynamicFile != "" {
		if err := c.readFile(c.DynamicFile, true, repeatable, set); err != nil {
			return err
		}
	}
	if c.DataDir == "" {
		return &Error{File: path, Text: "dataDir is missing; add a line such as dataDir=/var/lib/gopherwood"}
	}
	if c.MyID, c.HasMyID, err = ReadMyID(c.DataDir); err != nil {
		return err
	}
	slices.SortFunc(c.Servers, func(a, b member.Line) int { return cmp.Compare(a.ID, b.ID) })
	if problem := cmp.Or(c.quorum.check(c.Servers), checkDistinct(c.Servers)); problem != "" {
		return &Error{File: path, Text: problem}
	}
	return nil
}

// ReadValues returns the keys and values of a zoo.cfg as they are written, for looking at the file of another server.
// Unlike Load it refuses no value, and reads no other file. The error is an *Error.
func ReadValues(path string) (map[string]string, error) {
	text, err := readText(path)
	if err != nil {
		return nil, err
	}
	values := make(map[string]string)
	for _, p := range properties(text) {
		values[p.Key] = p.Value
	}
	return values, nil
}

func readText(path string) (string, error) {
	text, err := textfile.Read(path, maxFileBytes)
	if err != nil {
		return "", unreadable(path, "the configuration file", "give the path of a zoo.cfg", err)
	}
	return text, nil
}

func (c *Config) readFile(path string, dynamic bool, repeatable string, set func(Property) error) error {
	text, err := readText(path)
	if err != nil {
		return err
	}
	if !dynamic {
		c.Text = text
	}
	all, last := properties(text), map[string]int{}
	for _, p := range all {
		last[p.Key] = p.Line
	}
	for _, p := range all {
		p.File = path
		if p.Line != last[p.Key] && (p.Key != repeatable || repeatable == "") {
			c.Warnings = append(c.Warnings, p.Key+" is set twice; the last line applies")
			continue
		}
		if base, ok := strings.CutSuffix(p.Key, ".protocol"); ok && last[base+".enabledProtocols"] != 0 {
			continue // ZooKeeper does not read it then
		}
		if err := textfile.Check(p.Key + p.Value); err != nil {
			return p.Errorf("%v", err)
		}
		switch {
		case strings.HasPrefix(p.Key, "server."):
			err = c.addServer(p, dynamic)
		case strings.HasPrefix(p.Key, "group") || strings.HasPrefix(p.Key, "weight"):
			err = c.quorum.set(p)
		default:
			c.note(p)
			err = set(p)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// note keeps the value of a key that Config has a field for.
func (c *Config) note(p Property) {
	switch p.Key {
	case "dataDir":
		c.DataDir = p.Value
	case "dataLogDir":
		c.DataLogDir = p.Value
	case "dynamicConfigFile":
		c.DynamicFile = p.Value
	case "clientPortAddress":
		c.ClientAddress = cmp.Or(member.Host(p.Value), Loopback)
	case "reconfigEnabled":
		c.ReconfigEnabled = strings.EqualFold(p.Value, "true")
	case "peerType":
		c.Observer = strings.EqualFold(p.Value, "observer")
	}
}

// addServer reads a server.N line.
func (c *Config) addServer(p Property, dynamic bool) error {
	if !dynamic && c.DynamicFile != "" {
		return p.Errorf("%s must be in the file that dynamicConfigFile names; move it there", p.Key)
	}
	value := p.Value
	if peers, _, _ := strings.Cut(value, ";"); strings.Contains(peers, "|") { // multiAddress.enabled
		first, _, _ := strings.Cut(peers, "|")
		value = first + value[len(peers):]
		c.Warnings = append(c.Warnings,
			p.Key+" has several addresses, of which the first is used; leave the one that all servers reach")
	}
	s, err := member.ParseLine(strings.TrimPrefix(p.Key, "server."), value)
	if err != nil {
		return p.Errorf("%s=%s %v; the form is server.N=host:2888:3888;2181", p.Key, p.Value, err)
	}
	c.Servers = append(c.Servers, s)
	return nil
}

// unreadable says that a file can't be read and what to do.
func unreadable(file, what, remedy string, err error) *Error {
	if errors.Is(err, fs.ErrPermission) {
		remedy = "make it readable for the server's user"
	}
	return &Error{File: file, Text: fmt.Sprintf("%s cannot be read (%v); %s", what, err, remedy)}
}

// ReadMyID reads dataDir/myid. A file that is not there is no mistake as long as the id comes from elsewhere.
func ReadMyID(dataDir string) (id uint64, found bool, err error) {
	file := filepath.Join(dataDir, "myid")
	text, err := textfile.Read(file, maxFileBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, false, nil
	}
	if err != nil {
		return 0, false, unreadable(file, "myid", "it holds the server ID", err)
	}
	text, _, _ = strings.Cut(strings.TrimSpace(text), "\n") // the rest is a remark, as in ZooKeeper
	id, ok := member.ParseNumber(strings.TrimSpace(text))
	if !ok {
		return 0, false, Property{File: file}.Errorf("myid holds %q; it must hold the server ID, from 0 to 65534", text)
	}
	return id, true, nil
}

// checkDistinct finds servers with the same ID or address in a sorted list.
func checkDistinct(servers []member.Line) (problem string) {
	owners := map[string]uint64{}
	for i, s := range servers {
		if i > 0 && s.ID == servers[i-1].ID {
			return fmt.Sprintf("server.%d is listed twice; keep one line per server", s.ID)
		}
		if other, taken := owners[s.PeerAddr()]; taken {
			return fmt.Sprintf("server.%d and server.%d have the same address %s; every server has its own",
				other, s.ID, s.PeerAddr())
		}
		owners[s.PeerAddr()] = s.ID
	}
	return ""
}
