package adminserver

import (
	"maps"
	"slices"

	"gopherwood/internal/coord/admin/access"
)

// route is what a request to a route of the admin port asks for.
type route struct {
	action access.Action
	// ownCheck says that the handler calls the Gate itself, because it refuses in a format of its own.
	ownCheck bool
	// dryRun says that nothing is changed or copied, so there is no line in the audit log.
	dryRun bool
}

// routes are all routes of the admin port. One that is not here is not served.
func routes(commandURL string) map[string]route {
	var (
		probe    = route{action: access.Probe}
		status   = route{action: access.Status}
		read     = route{action: access.Read, ownCheck: true}
		discover = route{action: access.Discover}
		export   = route{action: access.Export}
		manage   = route{action: access.Manage}
		dryRun   = route{action: access.Manage, dryRun: true}
	)
	all := map[string]route{
		"GET /healthz": probe, "GET /readyz": probe, "GET /metrics": probe, "GET /replica/metrics": probe,

		"GET /{$}": status, "GET /migration": status, "GET /replica/status": status, "GET " + SequencesPath: status,
		"GET " + ExposurePath: status, "GET " + LogTimePath: status, "GET " + SettingsPath: status,
		"GET " + ResourcesPath: status, "GET " + ListingsPath: status,
		"GET /debug/pprof/": status, "GET /debug/pprof/profile": status, "GET /debug/pprof/trace": status,
		"GET /debug/pprof/symbol": status, "POST /debug/pprof/symbol": status,

		// The table of commands has the actions of those that need an identity.
		"GET " + commandURL: status, "GET " + commandURL + "/{$}": status,
		"GET " + commandURL + "/{name}": status, "POST " + commandURL + "/{name}": status,

		"GET /ui": read, "GET /ui/": read, "POST /ui/login": read, "POST /ui/logout": read, "POST /ui/write": read,
		"GET /names": discover, "GET /names/": discover, "POST /v3/discovery:endpoints": discover,

		"GET /replica/backup": export, "GET /replica/log": export, "GET /debug/pprof/cmdline": export,

		"POST /replica/snapshot": manage, "POST /replica/purge": manage, "POST /replica/transfer": manage,
		"POST /replica/add": manage, "POST /replica/remove": manage, "POST " + EndSessionPath: {action: access.Evict},
		"POST /migration/join": manage, "POST /migration/switch": manage, "POST /migration/rest": manage,
		"POST /migration/back": manage, "POST /migration/lead": manage, "POST /migration/finish": manage,
		"POST /replica/authorize": dryRun, "POST /migration/preflight": dryRun,
		"GET " + SessionsPath: status, "POST " + ShedPath: {action: access.Evict}, "POST " + LogLevelPath: manage,
		"GET " + BlocksPath: dryRun, "POST " + BlocksPath: manage, "DELETE " + BlocksPath: manage,
		"POST " + EndSessionDryRunPath: {action: access.Evict, dryRun: true},
	}
	if commandURL != "/history" { // else the commands have that path, and the history is not served
		discover.ownCheck = true
		maps.Copy(all, map[string]route{
			"GET /history": read, "GET /history/acl": read, "POST /history/revive": read, "GET /history/session": status,
			"GET /history/zxid": discover, "GET /history/status": discover,
			"GET /history/export": {action: access.Archive}, "POST /history/purge": manage,
		})
	}
	return all
}

// Entrances lists the patterns of the admin port's routes, the names of its commands, and the four-letter words.
func Entrances(o *Operator) (patterns, commandNames, fourLetterWords []string) {
	for _, c := range commands {
		commandNames = append(commandNames, c.names[0])
	}
	return slices.Sorted(maps.Keys(routes(o.cfg.CommandURL))), commandNames, slices.Sorted(maps.Keys(words))
}
