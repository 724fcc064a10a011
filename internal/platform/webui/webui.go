// Package webui is what the web console and Ark's status page share: the style sheet, the script that keeps a page up
// to date and the event stream behind it, the security headers, and the formatting of text and numbers.
//
// Pages are served below /ui/. They have no inline script or style, which the Content-Security-Policy forbids.
package webui

import (
	"compress/gzip"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"net/http"
	"strings"
)

//go:embed static
var files embed.FS

// Secured adds the headers that every answer has: nothing from elsewhere is shown, run or told.
func Secured(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		to := w.Header()
		to.Set("Content-Security-Policy", "default-src 'none'; style-src 'self'; script-src 'self'; img-src 'self'; connect-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'")
		to.Set("X-Content-Type-Options", "nosniff")
		to.Set("Referrer-Policy", "same-origin")
		to.Set("Cache-Control", "no-store")
		h.ServeHTTP(w, r)
	})
}

// Redirect sends a browser to a relative address, which http.Redirect would make absolute.
func Redirect(w http.ResponseWriter, to string) {
	w.Header().Set("Location", to)
	w.WriteHeader(http.StatusSeeOther)
}

// Send sends a page, compressed if the browser takes that: a thousand rows are a tenth as long then.
func Send(w http.ResponseWriter, r *http.Request, body []byte, status int) {
	w.Header().Set("Vary", "Accept-Encoding")
	if !strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
		w.WriteHeader(status)
		_, _ = w.Write(body) // the browser may have gone
		return
	}
	w.Header().Set("Content-Encoding", "gzip")
	w.WriteHeader(status)
	z, _ := gzip.NewWriterLevel(w, gzip.BestSpeed) // a level that there is
	_, _ = z.Write(body)
	_ = z.Close() // likewise
}

// Hash identifies the content of a page or a file.
func Hash(b []byte) string {
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:8])
}

// Assets serves the files that pages name, with their hashes in the query: they can be kept for ever.
func Assets() http.Handler {
	h := http.FileServerFS(files)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("v") {
			w.Header().Set("Cache-Control", "max-age=31536000, immutable")
		}
		h.ServeHTTP(w, r)
	})
}

// Asset is the address of a file in static, relative to a page.
func Asset(name string) string {
	b, _ := files.ReadFile("static/" + name) // it is part of the program
	return "static/" + name + "?v=" + Hash(b)
}
