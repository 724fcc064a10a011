package referencetest

import (
	"fmt"
	"slices"
	"strings"

	"gopherwood/internal/coord/config"
	"gopherwood/internal/coord/zoocfg"
	"gopherwood/internal/platform/cliutil"
)

// Configuration is the page configuration.md.
func Configuration() string {
	p := newPage("Configuration reference",
		"internal/coord/config, internal/coord/zoocfg and internal/platform/cliutil/environment.go")
	p.prose("`gopherwood serve --config zoo.cfg` reads ZooKeeper's configuration format. [Flags](cli.md#gopherwood-serve) " +
		"override the file. Keys that ZooKeeper reads as system properties can also be set as `-Dzookeeper.KEY=VALUE` in " +
		"`JVMFLAGS` or `SERVER_JVMFLAGS`, or in `zookeeper-env.sh` or `java.env` next to the file; see " +
		"[Configuration](../operations/configuration.md#zoocfg). An unknown key logs a warning.")
	p.heading(2, "Supported keys")
	var refused []zoocfg.Property
	for _, section := range config.New().Sections() {
		keys := slices.DeleteFunc(section.Settings, func(s config.Setting) bool { return s.Key == "" || s.Help == "" })
		if section.Title == config.RefusedTitle {
			for _, s := range keys {
				refused = append(refused, zoocfg.Property{Key: s.Key, Value: s.Help})
			}
		} else if len(keys) > 0 {
			p.heading(3, section.Title)
			p.settings(keys)
		}
	}
	p.heading(2, "Refused keys")
	p.prose("These stop the server from starting. The `ssl.*` keys do so only where TLS is enabled.")
	p.reasons(refused)
	p.heading(2, "Ignored keys")
	p.prose("These ZooKeeper keys are accepted and have no effect. The server logs the reason at startup.")
	p.reasons(zoocfg.IgnoredKeys())
	p.heading(2, "Environment variables")
	p.prose("Flags override variables. The container images read [more variables](../install/docker.md).")
	p.table("Variable", "Flag", "Description")
	for _, v := range cliutil.Variables() {
		p.row(code(v.Name), flagCode(v.Flag), markdown(v.Text))
	}
	return p.String()
}

func (p *page) settings(keys []config.Setting) {
	p.table("Key", "Flag", "Default", "Description")
	for _, s := range keys {
		if s.Default == "" && s.Initial != nil {
			s.Default = fmt.Sprint(s.Initial)
		}
		if s.Flag != "" {
			s.Help = strings.ToUpper(s.Help[:1]) + s.Help[1:] + "."
		}
		if s.Own {
			s.Help += " Gopherwood only."
		}
		p.row(keyList(s.Key), flagCode(s.Flag), markdown(s.Default), markdown(s.Help))
	}
}

// reasons lists keys, grouped by the reason that is their value.
func (p *page) reasons(keys []zoocfg.Property) {
	var reasons []string
	byReason := map[string][]string{}
	for _, k := range keys {
		if byReason[k.Value] == nil {
			reasons = append(reasons, k.Value)
		}
		byReason[k.Value] = append(byReason[k.Value], k.Key)
	}
	p.table("Key", "Reason")
	for _, reason := range reasons {
		p.row(keyList(strings.Join(byReason[reason], " ")), markdown(reason))
	}
}

func keyList(keys string) string { return code(strings.ReplaceAll(keys, " ", "`, `")) }

func flagCode(name string) string {
	if name == "" {
		return ""
	}
	return code("--" + name)
}
