package zoocfg

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"gopherwood/internal/textfile"
)

// The variables from which ZooKeeper's scripts take flags for Java (zkEnv.sh, zkServer.sh). Of a property that is given
// twice, the last one counts.
var flagVariables = []string{"SERVER_JVMFLAGS", "JVMFLAGS"}

// The shell files beside a zoo.cfg that those scripts read first, in their order.
var shellFiles = []string{"zookeeper-env.sh", "java.env"}

// takeEnvironment takes the system properties (-D) that ZooKeeper's scripts would give Java: from the environment, and
// from the shell files in dir, which may change it. Properties without a meaning here are in Properties.
func (c *Config) takeEnvironment(getenv func(string) string, dir string) error {
	vars := shell{getenv: getenv, vars: map[string]string{}}
	if dir != "" {
		vars.vars["ZOOCFGDIR"] = dir // which people's files name
		c.runShellFiles(&vars, dir)
	}
	values, order := map[string]string{}, []string(nil)
	for _, variable := range flagVariables {
		for word := range strings.FieldsSeq(vars.get(variable)) {
			property, ok := strings.CutPrefix(word, "-D")
			if !ok {
				continue
			}
			name, value, _ := strings.Cut(property, "=")
			values[name] = value
			order = append(slices.DeleteFunc(order, func(n string) bool { return n == name }), name)
		}
	}
	for _, name := range order {
		if bad := c.takeProperty(name, values[name]); bad != "" {
			if err := (&Error{File: strings.Join(flagVariables, ", "), Text: bad}); !c.Secure.deferMistake(strings.TrimPrefix(name, systemPrefix), err) {
				return err
			}
		}
	}
	return nil
}

// runShellFiles lets the files in dir change variables.
func (c *Config) runShellFiles(vars *shell, dir string) {
	for _, name := range shellFiles {
		file := filepath.Join(dir, name)
		text, err := textfile.Read(file, maxFileBytes)
		if os.IsNotExist(err) {
			continue
		}
		if err != nil {
			c.Warnings = append(c.Warnings, fmt.Sprintf("%s can't be read (%v), so its JVM flags are ignored; correct its permissions", file, err))
			continue
		}
		vars.run(text)
		for _, line := range vars.skipped {
			c.Warnings = append(c.Warnings, fmt.Sprintf("%s:%d sets JVM flags with a condition or a command, which is not evaluated; use literal values", file, line))
		}
	}
}

// takeProperty takes a system property, unless the file has that key: it wins, as in ZooKeeper.
func (c *Config) takeProperty(name, value string) (bad string) {
	key := name
	if !bareProperties[name] {
		var ok bool
		if key, ok = strings.CutPrefix(name, systemPrefix); !ok || bareProperties[key] || fileKeys[key] {
			c.Properties = append(c.Properties, name)
			return ""
		}
	}
	_, honoured := keyOf(key)
	switch {
	case !honoured && !isFamily(key) && !pending[key]:
		c.Properties = append(c.Properties, name)
		return ""
	case c.given[key] && !bareProperties[name]:
		return ""
	}
	if strings.Contains(value, unknowable) {
		c.Warnings = append(c.Warnings, fmt.Sprintf("-D%s is ignored because it uses command substitution; use a literal value", name))
		return ""
	}
	c.Security.JAASFromJVM = c.Security.JAASFromJVM || key == "java.security.auth.login.config"
	return c.take("-D"+name, key, value)
}
