package adminserver

import (
	"maps"
	"math"
	"strconv"

	"gopherwood/internal/coord/server"
	"gopherwood/internal/coord/server/metrics"
)

// The commands that tell of the server, its clients and their sessions.

func (o *Operator) putConf(c *call) {
	for _, f := range o.configuration() {
		if f.json != "" {
			c.put(f.json, f.value)
		}
	}
}

// putInitialConf shows the configuration file, without its secrets.
func (o *Operator) putInitialConf(c *call) {
	if o.cfg.ConfigText == "" {
		c.put("initial_configuration", nil) // there was no file
		return
	}
	c.put("initial_configuration", withoutSecrets(o.cfg.ConfigText))
}

func (o *Operator) putDirs(c *call) {
	d := o.dirs()
	c.put("datadir_size", d.dataBytes)
	c.put("logdir_size", d.logBytes)
}

func (o *Operator) putEnv(c *call) {
	for _, e := range o.environment() {
		c.put(e[0], e[1])
	}
}

func (o *Operator) putMonitor(c *call) { o.eachFigure(c.put) }

// putSrvr tells of the server, and is the first part of stats.
func (o *Operator) putSrvr(c *call) {
	a := o.srv.Account()
	st := a.Stats
	low, avg, high := times(a)
	var stats object
	d := o.dirs()
	stats.put("packets_sent", st.Sent.Load())
	stats.put("packets_received", st.Received.Load())
	stats.put("fsync_threshold_exceed_count", 0)
	stats.put("client_response_stats", bufferStats(&st.Replies))
	stats.put("provider_null", false)
	stats.put("avg_latency", decimal(avg))
	stats.put("min_latency", low)
	stats.put("max_latency", high)
	stats.put("outstanding_requests", a.Outstanding)
	stats.put("last_processed_zxid", a.Zxid)
	stats.put("server_state", a.Mode)
	stats.put("num_alive_client_connections", a.Connections)
	stats.put("auth_failed_count", o.authFailures(a))
	stats.put("data_dir_size", d.dataBytes)
	stats.put("log_dir_size", d.logBytes)
	stats.put("non_mtlsremote_conn_count", 0)
	stats.put("non_mtlslocal_conn_count", 0)
	stats.put("uptime", a.Uptime.Milliseconds())
	c.put("version", o.version())
	c.put("read_only", o.srv.IsReadOnly())
	c.put("server_stats", stats)
	c.put("client_response", bufferStats(&st.Replies))
	if a.Mode == "leader" {
		c.put("proposal_stats", bufferStats(&st.Proposals))
	}
	c.put("node_count", nodeCount(a))
}

// bufferStats is what ZooKeeper calls a BufferStats.
func bufferStats(z *metrics.Sizes) object {
	last, low, high := z.Get()
	return object{{"last_buffer_size", last}, {"min_buffer_size", low}, {"max_buffer_size", high}}
}

func (o *Operator) putStat(c *call) {
	o.putSrvr(c)
	o.putConnections(c, false)
}

func (o *Operator) putCons(c *call) { o.putConnections(c, true) }

// putConnections lists those of the ports without TLS, and those of the ports with it.
func (o *Operator) putConnections(c *call, full bool) {
	plain, secure := []object{}, []object{}
	for _, conn := range o.srv.Connections() {
		if info := connectionInfo(&conn, full); conn.Secure {
			secure = append(secure, info)
		} else {
			plain = append(plain, info)
		}
	}
	c.put("connections", plain)
	c.put("secure_connections", secure)
}

// connectionInfo is what is known of a connection (ServerCnxn.getConnectionInfo).
func connectionInfo(c *server.Connection, full bool) (o object) {
	o.put("remote_socket_address", c.Client)
	o.put("interest_ops", 1)
	o.put("outstanding_requests", c.Queued)
	o.put("packets_received", c.Received)
	o.put("packets_sent", c.Sent)
	if !full {
		return o
	}
	o.put("session_id", c.Session)
	o.put("last_operation", lastOp(c))
	o.put("established", c.Accepted.UnixMilli())
	o.put("session_timeout", c.TimeoutMs)
	o.put("last_cxid", c.LastXid)
	o.put("last_zxid", c.LastZxid)
	o.put("last_response_time", c.LastTime.UnixMilli())
	o.put("last_latency", c.LastNs/1e6)
	o.put("min_latency", c.MinNs/1e6)
	o.put("avg_latency", c.AvgNs/1e6)
	o.put("max_latency", c.MaxNs/1e6)
	return o
}

func (o *Operator) putWatches(c *call) {
	n := o.srv.Account().Watches
	c.put("num_connections", n.Watchers)
	c.put("num_paths", n.Paths)
	c.put("num_total_watches", n.Records)
}

func (o *Operator) putDump(c *call) {
	due := map[int64][]int64{}
	if sets, ok := o.expiries(); ok {
		maps.Copy(due, sets)
	}
	c.put("expiry_time_to_session_ids", due)
	c.put("session_id_to_ephemeral_paths", o.ephemerals(o.Gate.Paths(c.request), &c.listed))
}

func (o *Operator) putHash(c *call) {
	zxid, digest := o.digest()
	c.put("digests", []object{{{"zxid", zxid}, {"digest", int64(digest)}, {"digest_version", digestVersion}}})
}

func (o *Operator) putLastSnapshot(c *call) {
	zxid, at := o.srv.LastSnapshot()
	if at.IsZero() {
		c.put("zxid", strconv.FormatUint(1<<64-1, 16)) // as Java prints -1
		c.put("timestamp", -1)
		return
	}
	c.put("zxid", strconv.FormatInt(zxid, 16))
	c.put("timestamp", at.Unix())
}

// setTraceMask looks at its argument as ZooKeeper does, and then says why it does nothing.
func (o *Operator) setTraceMask(c *call) {
	query := c.request.URL.Query()
	if !query.Has("traceMask") {
		c.fail(0, "setTraceMask requires long traceMask argument")
		return
	}
	if _, err := strconv.ParseInt(query.Get("traceMask"), 10, 64); err != nil {
		c.fail(0, "setTraceMask requires long traceMask argument, got "+short(query.Get("traceMask")))
		return
	}
	c.put("tracemask", 0)
	c.fail(0, "trace masks are not supported; gopherwood cluster log-level debug gives more detail in the log")
}

// times is the latency of all requests, in ms: the shortest rounded down and the longest up, so that the mean lies
// between them.
func times(a *server.Account) (minMs int64, avgMs float64, maxMs int64) {
	var all metrics.Latency
	all.Merge(a.Reads)
	all.Merge(a.Writes)
	v := all.Summary()
	return int64(v.Low), v.Mean(), int64(math.Ceil(v.High))
}
