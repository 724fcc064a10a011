package referencetest

import (
	"strings"

	"gopherwood/internal/coord/zoocfg"
	"gopherwood/internal/platform/cliutil"
)

// Configuration is the page configuration.md.
func Configuration() string {
	p := newPage("Configuration reference", "internal/coord/zoocfg and internal/platform/cliutil/environment.go")
	p.prose("`gopherwood serve --config zoo.cfg` reads ZooKeeper's configuration format. [Flags](cli.md#gopherwood-serve) " +
		"override the file. Keys that ZooKeeper reads as system properties can also be set as `-Dzookeeper.KEY=VALUE` in " +
		"`JVMFLAGS` or `SERVER_JVMFLAGS`, or in `zookeeper-env.sh` or `java.env` next to the file; see " +
		"[Configuration](../operations/configuration.md#zoocfg). An unknown key logs a warning.")
	p.heading(2, "Supported keys")
	for _, s := range zoocfg.SupportedKeys() {
		p.heading(3, s.Title)
		p.table("Key", "Flag", "Default", "Description")
		for _, d := range s.Keys {
			p.row(keyList(d), flagCode(d.Flag), markdown(d.Default), markdown(d.Text))
		}
	}
	p.heading(2, "Refused keys")
	p.prose("These stop the server from starting. The `ssl.*` keys do so only where TLS is enabled.")
	p.reasons(zoocfg.RefusedKeys())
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

func (p *page) reasons(docs []zoocfg.KeyDoc) {
	p.table("Key", "Reason")
	for _, d := range docs {
		p.row(keyList(d), markdown(d.Text))
	}
}

func keyList(d zoocfg.KeyDoc) string { return code(strings.ReplaceAll(d.Keys, " ", "`, `")) }

func flagCode(name string) string {
	if name == "" {
		return ""
	}
	return code("--" + name)
}
