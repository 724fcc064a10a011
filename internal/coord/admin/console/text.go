package console

import (
	"fmt"
	"html/template"
	"math"
	"net/url"
	"strconv"
	"strings"
	"time"

	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/webui"
	"gopherwood/zk"
)

// functions are those of the templates.
var functions = template.FuncMap{
	"visible": webui.Visible, "name": webui.MarkedName, "asset": webui.Asset,
	"node": nodeLink, "history": historyLink, "session": sessionLink, "id": sessionID, "number": member.Number,
	"bytes": webui.Bytes, "count": webui.Count, "rate": rate,
	"time": time.UnixMilli, "ago": ago, "when": when, "ms": milliseconds, "offset": clockOffset,
	"duration": func(seconds float64) string { return milliseconds(seconds * 1000) },
	"percent":  func(share float64) int { return int(share*100 + 0.5) },
	"base":     func(path string) template.HTML { return webui.MarkedName(zk.Base(path)) },
	"next":     func(i int) int { return i + 1 },
	"more":     func(n int) string { return webui.Plural(int64(n-1), "other") },
}

// ago is how long a moment lies back, in steps that don't change all the time: an open page is sent again when its text
// has changed.
func ago(at time.Time) string {
	switch d := time.Since(at); {
	case at.IsZero() || at.UnixMilli() <= 0:
		return "never"
	case d < time.Minute:
		return "under a minute"
	case d < time.Hour:
		return webui.Plural(int64(d/time.Minute), "minute")
	case d < 48*time.Hour:
		return webui.Plural(int64(d/time.Hour), "hour")
	default:
		return webui.Plural(int64(d/(24*time.Hour)), "day")
	}
}

// when is a moment to the second.
func when(at time.Time) string { return at.UTC().Format("2006-01-02 15:04:05 UTC") }

// rate is requests a second; below zero: it isn't known yet.
func rate(v float64) string {
	switch {
	case v < 0:
		return "–"
	case v > 0 && v < 0.1:
		return "<0.1"
	case v < 10:
		return strings.TrimSuffix(strconv.FormatFloat(v, 'f', 1, 64), ".0")
	}
	return webui.Count(int64(v + 0.5))
}

func milliseconds(v float64) string { return decimal(v) + " ms" }

// clockOffset formats seconds with a sign, unless they round to zero.
func clockOffset(seconds float64) string {
	if math.Abs(seconds) < 0.05 {
		return "0s"
	}
	return fmt.Sprintf("%+.1fs", seconds)
}

// nodeLink leads to a node in the tree.
func nodeLink(path string) string { return "tree?path=" + url.QueryEscape(path) }

// sessionLink leads to a session.
func sessionLink(id int64) string { return "clients?session=" + sessionID(id) }

// sessionID is how ZooKeeper prints one.
func sessionID(id int64) string { return "0x" + strconv.FormatUint(uint64(id), 16) }
