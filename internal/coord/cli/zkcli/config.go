package zkcli

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"gopherwood/client"
	"gopherwood/internal/platform/lists"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/textfile"
	"gopherwood/zk"
)

const (
	configPath = "/zookeeper/config"
	// maxMembersBytes bounds the file of reconfig -file.
	maxMembersBytes = 1 << 20
)

func (z *zkCli) config(ctx context.Context, a zkArgs) error {
	data, stat, err := z.read(ctx, configPath, a.has("w"))
	if err != nil {
		return err
	}
	text := string(data)
	if a.has("c") {
		text = connectString(text)
	}
	fmt.Fprintln(z.out, text)
	return z.statIf(a, stat, nil)
}

// connectString is a configuration's version and client addresses.
func connectString(config string) string {
	lines, _ := member.ParseConfig(config)
	_, version, _ := strings.Cut(config, member.VersionKey)
	addrs := lists.Join(lines.IDs(), ",", func(id uint64) string { return lines[id].ClientListen() })
	return strings.TrimSpace(version) + " " + addrs
}

func (z *zkCli) reconfig(ctx context.Context, a zkArgs) error {
	change, err := changeOf(a)
	if err != nil {
		return err
	}
	config, stat, err := z.c.Reconfig(ctx, change)
	if err == nil {
		fmt.Fprintln(z.out, "Committed new configuration:\n"+config)
	}
	return z.statIf(a, stat, err)
}

// changeOf is what the options of reconfig ask for.
func changeOf(a zkArgs) (m client.Members, err error) {
	whole, stepwise := a.has("file") || a.has("members"), a.has("add") || a.has("remove")
	if !whole && !stepwise {
		return m, usageOf("reconfig")
	}
	if a.has("v") {
		if m.FromVersion, err = strconv.ParseInt(a.options["v"], 16, 64); err != nil {
			return m, failf("-v must be followed by a long (configuration version)")
		}
	}
	switch {
	case whole && stepwise:
		return m, failf("Can't use -file or -members together with -add or -remove (mixing incremental and non-incremental modes is not allowed)")
	case a.has("file") && a.has("members"):
		return m, failf("Can't use -file and -members together (conflicting non-incremental modes)")
	case a.has("v") && m.FromVersion == 0: // to the client that would be any version, and no configuration that can be changed has it
		return m, &client.Error{Op: "reconfig", Cause: zk.ErrBadVersion}
	}
	m.Joining, m.Leaving, m.All = strings.ToLower(a.options["add"]), a.options["remove"], strings.ToLower(a.options["members"])
	if a.has("file") {
		m.All, err = membersIn(a.options["file"])
	}
	return m, err
}

// membersIn reads a dynamic configuration file. A line that can't be read must not pass for a server that is to leave.
func membersIn(name string) (string, error) {
	text, err := textfile.Read(name, maxMembersBytes)
	var members []string
	for line := range strings.Lines(text) {
		if line = strings.Join(strings.Fields(line), ""); line != "" && line[0] != '#' && line[0] != '!' {
			members = append(members, line)
		}
	}
	if err == nil {
		err = member.Lines{}.Add(strings.Join(members, ","))
	}
	if err != nil {
		return "", failf("Error processing %s: %v", name, err)
	}
	return strings.Join(members, ","), nil
}
