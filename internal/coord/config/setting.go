package config

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// Setting is a row of the table. It has a key, a flag, or both.
type Setting struct {
	Key     string // in zoo.cfg, and of the system property; spaces separate several, and a family ends in .N or .*
	Flag    string // of serve, without dashes
	Value   Value  // the field, and how text is parsed into it
	Initial any    // what serve puts into the field first; only for a row with a flag
	InFile  any    // replaces Initial if there is a zoo.cfg, for ZooKeeper has another default
	Default string // for people: what applies if nothing is given; "": Initial
	Help    string // a phrase in lower case if the row has a flag, and otherwise sentences
	Own     bool   // ZooKeeper does not have the key

	// Usage replaces Help for the flag, and FlagField the field, where a rule in code combines the flag and the key.
	Usage     string
	FlagField any
	// KeepKey makes a flag that is zero or empty leave the key's value alone.
	KeepKey bool

	// Protects marks a key that may restrict access, and LimitsLoad one whose default would lift a limit on clients.
	// Unlike in ZooKeeper, a value of theirs that is not understood is refused.
	Protects, LimitsLoad bool

	arg any // points to the flag's argument
}

// Section is the settings of one topic, in the order of the help.
type Section struct {
	Title    string
	Settings []Setting
}

// RefusedTitle is that of the section whose keys stop the server, rather than let it run less securely.
const RefusedTitle = "Refused keys"

// New returns a Config whose fields are all zero.
func New() *Config {
	c := &Config{byKey: map[string]*Setting{}, givenKeys: map[string]bool{}}
	c.sections = c.table()
	for _, s := range c.Settings() {
		for key := range strings.FieldsSeq(s.Key) {
			if s.Value.parse != nil {
				c.byKey[key] = s
			}
		}
	}
	return c
}

// Sections returns the table.
func (c *Config) Sections() []Section { return c.sections }

// Settings returns the rows of all sections.
func (c *Config) Settings() (all []*Setting) {
	for _, section := range c.sections {
		for i := range section.Settings {
			all = append(all, &section.Settings[i])
		}
	}
	return all
}

// lookup returns the row of a key or of its family, or nil.
func (c *Config) lookup(key string) *Setting {
	family, _, hasDot := strings.Cut(key, ".")
	if s := c.byKey[key]; s != nil || !hasDot {
		return s
	}
	return c.byKey[family+".*"]
}

// Has reports whether a key was given, in the file or as a system property.
func (c *Config) Has(key string) bool { return c.givenKeys[key] }

// Arg returns a pointer to the variable that the flag is to be parsed into. At first it holds the flag's default.
func (s *Setting) Arg() any {
	if s.arg == nil {
		kind := reflect.TypeOf(cmp.Or(s.FlagField, s.Value.field)).Elem()
		if s.Value.textFlag {
			kind = reflect.TypeFor[string]()
		}
		s.arg = reflect.New(kind).Interface()
		if s.Initial != nil {
			store(s.arg, s.Initial)
		}
	}
	return s.arg
}

// FlagUsage is the flag's text in the help. The caller adds a default that Arg holds.
func (s *Setting) FlagUsage() string {
	if s.Usage != "" {
		return s.Usage
	}
	var notes []string
	if s.Key != "" {
		notes = append(notes, s.Key)
	}
	if s.Initial == nil && !slices.Contains([]string{"", "0", "false"}, s.Default) {
		notes = append(notes, "default: "+s.Default)
	}
	if notes == nil {
		return s.Help
	}
	return s.Help + " (" + strings.Join(notes, "; ") + ")"
}

// Resolve gives every setting its value: the flag's if that was given, else the key's in the file of --config or in the
// environment, else the default. Call it once, after the flags were parsed into Arg.
func (c *Config) Resolve(given func(flag string) bool, getenv func(string) string) error {
	all := c.Settings()
	path := *all[slices.IndexFunc(all, func(s *Setting) bool { return s.Flag == "config" })].Arg().(*string)
	for _, s := range all {
		initial := s.Initial
		if path != "" && s.InFile != nil {
			initial = s.InFile
		}
		if initial == nil {
			continue
		}
		if err := s.assign(initial); err != nil {
			return err
		}
	}
	if err := c.load(path, getenv); err != nil {
		return err
	}
	if c.AdminDisabled {
		c.Admin.HTTP.Port = 0
	}
	for _, s := range all {
		if s.Flag == "" || !given(s.Flag) {
			continue
		}
		arg := reflect.ValueOf(s.Arg()).Elem()
		if s.KeepKey && arg.IsZero() {
			continue
		}
		if err := s.assign(arg.Interface()); err != nil {
			return err
		}
	}
	return c.mergeExclusions()
}

// assign checks a value of the flag, and puts it into the field.
func (s *Setting) assign(arg any) error {
	if s.Value.textFlag {
		if problem := s.Value.parse(&input{text: arg.(string)}); problem != "" {
			return s.flagError(fmt.Sprintf("%q", arg), problem)
		}
		return nil
	}
	if problem := s.Value.checkRange(arg); problem != "" {
		return s.flagError(arg, problem)
	}
	store(cmp.Or(s.FlagField, s.Value.field), arg)
	return nil
}

func (s *Setting) flagError(arg any, problem string) error {
	if !strings.HasPrefix(problem, ":") {
		problem = " " + problem
	}
	return fmt.Errorf("--%s %v%s", s.Flag, arg, problem)
}

// store is *pointer = value, for a value that may be an untyped constant of the table.
func store(pointer, value any) {
	target := reflect.ValueOf(pointer).Elem()
	target.Set(reflect.ValueOf(value).Convert(target.Type()))
}
