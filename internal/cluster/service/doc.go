// Package service is what a server does for the service manager that runs it: it reports readiness and status with
// sd_notify(3), and reloads on SIGHUP. "serve" and "ark serve" share it.
//
// It does not decide what is ready or what can be reloaded; the commands pass functions for both.
package service
