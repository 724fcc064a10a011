package arkcmd

import (
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/pprof"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	arkadmin "gopherwood/internal/ark/admin"
	"gopherwood/internal/ark/client/fusefs"
	"gopherwood/internal/platform/adminport"
)

func serveProfiles(address string, log *slog.Logger) (stop func(), err error) {
	l, err := net.Listen("tcp", address)
	if err != nil {
		return nil, fmt.Errorf("--debug-address: %v", err)
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /debug/pprof/", pprof.Index)
	mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
	server := &http.Server{Handler: mux, ReadHeaderTimeout: pollTimeout}
	go server.Serve(l) // until Close
	log.Info("serving profiles", "url", "http://"+l.Addr().String()+"/debug/pprof/")
	return func() { _ = server.Close() }, nil
}

// serveMetrics serves --metrics-address, if that is set. A mount that follows a crash does without it, if it has to.
func (m *mountFlags) serveMetrics(fs *fusefs.FS, log *slog.Logger) (stop func(), err error) {
	if m.metricsAddress == "" {
		return func() {}, nil
	}
	l, err := net.Listen("tcp", m.metricsAddress)
	if err != nil && m.replaces != "" {
		log.Warn("mounting without metrics", "error", err)
		return func() {}, nil
	} else if err != nil {
		return nil, fmt.Errorf("--metrics-address: %v; each mount needs a port of its own", err)
	}
	r := arkadmin.NewRegistry(func(to chan<- prometheus.Metric) { fs.Stats().Collect(to) })
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(r, promhttp.HandlerOpts{}))
	server := adminport.NewServer(mux, maxMetricsConns, time.Minute, log)
	go func() { _ = server.Serve(l) }() // until Close
	return func() { _ = server.Close() }, nil
}
