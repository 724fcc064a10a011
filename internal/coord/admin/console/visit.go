package console

import (
	"crypto/rand"
	"errors"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"gopherwood/internal/coord/admin/access"
	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/coord/state"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/webui"
	"gopherwood/zk"
)

// visit is one request, and who makes it.
type visit struct {
	request *http.Request
	query   url.Values
	ids     []zk.ID // the address first, then what was proved
	auth    []zk.ID // ids with what the server gives them
	refusal error   // why it may see nothing of the tree; nil: it may
	paths   access.Paths
	user    *user         // who is logged in; nil: nobody
	waited  time.Duration // for other members
}

func (c *Console) visit(r *http.Request) *visit {
	v := &visit{request: r, query: r.URL.Query()}
	caller, _ := c.Operator.Gate.Caller(r) // a proxy may pass on credentials of its own, which count as none
	if sent, err := r.Cookie(cookie(r)); err == nil {
		if v.user = c.logins.find(sent.Value, !v.query.Has("live")); v.user != nil { // a page that is left open does nothing
			caller.IDs = append(caller.IDs, v.user.ids...)
		}
	}
	policy := c.Operator.Gate.Policy()
	v.ids, v.auth = caller.IDs, access.Identities(caller, policy)
	v.refusal, v.paths = access.Decide(caller, access.Read, policy), access.ClientPaths(caller, policy)
	return v
}

// name is who is logged in, as people know him.
func (v *visit) name() string {
	if v.user != nil {
		return v.user.name
	}
	if len(v.ids) > 1 {
		return nameOf(v.ids[1])
	}
	return ""
}

func nameOf(id zk.ID) string {
	if id.ID == "" {
		return id.Scheme
	}
	return state.UserOf(id) // the hash of a digest says nothing to people
}

// here is this page's address as a link in another page has it: where to go after a log-in or a log-out.
func (v *visit) here() string {
	_, last, _ := strings.Cut(v.request.URL.Path, "/ui/")
	switch {
	case last == "login":
		return back(v.request.FormValue("back"))
	case v.request.Method == http.MethodPost: // there is nothing to go back to
		return "./"
	}
	q := v.request.URL.Query()
	q.Del("done") // that is over
	q.Del("live") // a stream is about the page without it
	if len(q) > 0 {
		last += "?" + q.Encode()
	}
	return "./" + last
}

// may is an error for whoever may see nothing of the tree.
func (v *visit) may() error {
	switch {
	case v.refusal == nil:
		return nil
	case adminserver.NeedsLogin(v.refusal):
		return trouble{status: http.StatusUnauthorized, Text: "Authentication required: " + v.refusal.Error() + "."}
	}
	return trouble{status: http.StatusForbidden, Text: "Access denied: " + v.refusal.Error() + "."}
}

// super may read everything. What is read so is shown only to who may, or used as it is.
var super = []zk.ID{{Scheme: tree.SchemeSuper}}

// user is somebody who has proved who he is.
type user struct {
	name string
	ids  []zk.ID
	// stranger: no node's ACL names him. In the scheme digest a wrong password gives another identity, not an error.
	stranger bool
	used     time.Time // guarded by logins.mu
}

// logins are those of this server, by their cookies.
type logins struct {
	mu  sync.Mutex
	all map[string]*user
}

// find is whoever has a cookie, if he is not away for too long. busy: he does something now.
func (l *logins) find(token string, busy bool) *user {
	l.mu.Lock()
	defer l.mu.Unlock()
	in := l.all[token]
	if in == nil || time.Since(in.used) > loginIdle {
		return nil
	}
	if busy {
		in.used = time.Now()
	}
	return in
}

// add keeps somebody logged in. If there are too many, one has to log in again: of those whom no ACL names, if there
// are any, who was silent for longest.
func (l *logins) add(in *user) (token string) {
	token = rand.Text()
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.all) >= maxLogins {
		oldest := ""
		for t, o := range l.all {
			if was := l.all[oldest]; was == nil || o.stranger && !was.stranger || o.stranger == was.stranger && o.used.Before(was.used) {
				oldest = t
			}
		}
		delete(l.all, oldest)
	}
	in.used = time.Now()
	l.all[token] = in
	return token
}

func (l *logins) remove(token string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.all, token)
}

// cookie is the name of the log-in's. Browsers send one host's cookies to all of its ports, so each port has its own.
func cookie(r *http.Request) string {
	_, port, _ := net.SplitHostPort(r.Host) // "": the usual one
	return "gopherwood" + port
}

// setCookie leaves out the path, which is then that of the pages, also behind a proxy that gives them another one.
func (c *Console) setCookie(w http.ResponseWriter, r *http.Request, token string, age int) {
	http.SetCookie(w, &http.Cookie{Name: cookie(r), Value: token, MaxAge: age, HttpOnly: true, SameSite: http.SameSiteStrictMode, Secure: r.TLS != nil || r.Header.Get("X-Forwarded-Proto") == "https"})
}

// loginView is the form.
type loginView struct {
	Back    string // where to go then
	Name    string
	Scheme  string // "digest" or "sasl"
	Problem string
	Open    bool // whoever is on the way can read the password
}

func (c *Console) loginForm(v *visit) (any, error) {
	return loginView{Back: back(v.query.Get("back")), Scheme: c.usualScheme(), Open: isOpen(v.request)}, nil
}

// usualScheme is the one that this server's users most likely have.
func (c *Console) usualScheme() string {
	if _, err := c.Server.SASLIdentities("", ""); errors.Is(err, server.ErrNoPasswords) {
		return "digest"
	}
	return "sasl"
}

// isOpen says whether a request has crossed a network as text.
func isOpen(r *http.Request) bool {
	host, _, _ := net.SplitHostPort(r.RemoteAddr) // "" is not a loopback address
	return r.TLS == nil && r.Header.Get("X-Forwarded-Proto") != "https" && !net.ParseIP(host).IsLoopback()
}

// back is a page of the console to go to; anything else leads to the first one.
func back(to string) string {
	u, err := url.Parse(to)
	if err != nil || u.IsAbs() || u.Host != "" || !strings.HasPrefix(to, "./") || strings.ContainsAny(to, "\\\r\n") || strings.Contains(u.Path, "..") {
		return "./"
	}
	return to
}

// login takes the form.
func (c *Console) login(w http.ResponseWriter, r *http.Request) {
	r.Body = http.MaxBytesReader(w, r.Body, maxForm)
	if err := r.ParseForm(); err != nil {
		c.fail(w, r, trouble{status: http.StatusBadRequest, Text: "Invalid login request: " + err.Error()})
		return
	}
	name, password := r.PostForm.Get("name"), r.PostForm.Get("password")
	view := loginView{Back: back(r.PostForm.Get("back")), Name: name, Scheme: r.PostForm.Get("scheme"), Open: isOpen(r)}
	ids, err := c.prove(r, view.Scheme, name, password)
	if err != nil {
		view.Problem = err.Error()
		c.answer(w, r, fixedPage("login", view, nil), http.StatusUnauthorized)
		return
	}
	c.Log.Info("console login", "user", name, "scheme", view.Scheme, "client", r.RemoteAddr)
	in := &user{name: name, ids: ids}
	if view.Scheme != "sasl" {
		c.Server.Read(func(t *tree.Tree) { in.stranger = !t.HasRights(ids) })
	}
	c.setCookie(w, r, c.logins.add(in), 0)
	webui.Redirect(w, view.Back)
}

// prove is the identities that somebody has by a name and a password. A wrong one takes time, so that nobody tries
// many.
func (c *Console) prove(r *http.Request, scheme, name, password string) (ids []zk.ID, err error) {
	select {
	case c.guesses <- struct{}{}:
		defer func() { <-c.guesses }()
	default:
		return nil, errors.New("too many concurrent logins; try again")
	}
	switch {
	case name == "" || password == "":
		return nil, errors.New("username and password are required")
	case scheme == "sasl":
		ids, err = c.Server.SASLIdentities(name, password)
	default:
		if strings.Contains(name, ":") {
			return nil, errors.New("the username must not contain a colon")
		}
		var ok bool
		if ids, ok = c.Server.Identities("digest", name+":"+password, nil); !ok {
			return nil, errors.New("digest authentication is disabled on this server; use SASL")
		}
	}
	if err == nil || errors.Is(err, server.ErrNoPasswords) {
		return ids, err
	}
	concurrent.Sleep(r.Context(), loginPause)
	c.Log.Warn("console login failed", "user", webui.Visible(name), "scheme", scheme, "client", r.RemoteAddr)
	return nil, errors.New("wrong username or password: " + err.Error())
}

func (c *Console) logout(w http.ResponseWriter, r *http.Request) {
	r.Body = http.MaxBytesReader(w, r.Body, maxForm)
	if sent, err := r.Cookie(cookie(r)); err == nil {
		c.logins.remove(sent.Value)
	}
	c.setCookie(w, r, "", -1)
	webui.Redirect(w, back(r.PostFormValue("back")))
}
