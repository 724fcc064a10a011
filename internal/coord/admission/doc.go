// Package admission decides whether, and when, a server takes a request: by its memory limits and their reserve for
// locks, by ZooKeeper's throttles, by quotas and blocks, and by the gates that bound costly work.
//
// All of it is decided before a write is proposed, by the server that receives it, so applying the log never depends on
// a limit. What a request takes on its way in is on one [Ticket], which the server returns when the request is
// answered or refused.
package admission
