package adminserver

// Next is what whoever moves does next.
func (m *Migration) Next() string {
	switch {
	case m.State == "following" && (!m.Leads || m.Follows && m.Differs == ""):
		return `clients may come here, and go back, at any time; then "gopherwood migrate switch", or "gopherwood migrate switch --by-stopping" where ZooKeeper's members can't be changed`
	case m.State == "following":
		return "wait until the link is there"
	case m.State == "elected":
		return "wait a moment; if it takes longer, the old servers that have not agreed don't know of the change: restart them with reconfigEnabled=true; or they can't log in here: the logs of the servers here say so"
	case m.State == "leading" && len(m.Standby) > 0:
		return `bring the last clients here, then "gopherwood migrate finish"; the way back is "gopherwood migrate back"`
	case m.State == "leading" && !m.MayFollow:
		return `take follow out of the configuration of the servers here, and restart them one after the other; the way back is "gopherwood migrate back --by-files"`
	case m.State == "leading":
		return `bring the last clients here, then "gopherwood migrate finish", and take follow out of the configuration; the way back is "gopherwood migrate back --by-files"`
	case m.State == "returned":
		return `start the ZooKeepers on the files; or, to stay, "gopherwood migrate back --undo"`
	}
	return `start the servers with empty data directories and --follow zk1:2181,zk2:2181,zk3:2181, or "gopherwood migrate import" the files of one that is stopped`
}
