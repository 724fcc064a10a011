// Keeps the page up to date, sends its forms, and copies commands. Without it all pages work; one reloads them by hand.

const content = document.getElementById("content");
const light = document.getElementById("live");
const silent = document.getElementById("silent");
const pending = Object.assign(document.createElement("p"), { role: "status", textContent: "Waiting for the server…" });
const logouts = new BroadcastChannel(new URL(".", location.href).pathname); // between the tabs of one console

const drafts = new Set(); // forms with unsaved input: they stay as they are, with the version that they are about
let sending; // the form whose answer is awaited
let heard = Date.now();
let latest = content.cloneNode(true); // as the server last sent it

function isBusy(node) {
  return node === sending || drafts.has(node);
}

// become makes an element what another one is, and touches only what differs: so marked text, scrolling and the focus stay.
function become(old, now) {
  if (old.nodeType !== now.nodeType || old.nodeName !== now.nodeName) {
    old.replaceWith(now);
    return;
  }
  if (old.nodeType !== Node.ELEMENT_NODE) {
    if (old.data !== now.data) old.data = now.data;
    return;
  }
  if (isBusy(old)) return;
  for (const { name, value } of now.attributes) {
    if (old.getAttribute(name) !== value) old.setAttribute(name, value);
  }
  for (const { name } of [...old.attributes]) {
    if (!now.hasAttribute(name) && !(name === "open" && old.localName === "details")) old.removeAttribute(name);
  }
  fill(old, now);
}

// prune removes a node, except for its busy forms and what leads to them.
function prune(node) {
  if (node.dataset?.own || isBusy(node)) return;
  if (![sending, ...drafts].some((form) => form && node.contains(form))) {
    node.remove();
    return;
  }
  for (const child of [...node.childNodes]) {
    if (child.localName !== "summary") prune(child);
  }
}

// fill gives an element what another one has in it. An element that is there already stays, whatever comes or goes
// before it. One with an id never becomes another.
function fill(old, now) {
  const wanted = new Set([...now.children].map((child) => child.id));
  const matches = (a, b) => a?.nodeName === b.nodeName && a.id === b.id;
  const mayPass = (a, b) => b.nodeType === Node.ELEMENT_NODE && (b.id || !a.id || !wanted.has(a.id));
  let next = old.firstChild;
  const drop = () => {
    const gone = next;
    next = next.nextSibling;
    prune(gone);
  };
  for (const node of [...now.childNodes]) {
    let same = next;
    while (same && !matches(same, node) && mayPass(same, node)) same = same.nextSibling;
    if (!matches(same, node)) {
      old.insertBefore(node, next);
      continue;
    }
    while (next !== same) drop();
    next = same.nextSibling;
    become(same, node);
  }
  while (next) drop();
}

function parse(html) {
  return new DOMParser().parseFromString(html, "text/html");
}

// render shows the latest content.
function render() {
  const user = () => document.getElementById("notices")?.dataset.user;
  const before = user();
  fill(content, latest.cloneNode(true));
  addCopies();
  lock();
  if (user() !== before) renderUser().catch(() => {}); // the stream reports a server that is away
}

async function renderUser() {
  const page = parse(await (await fetch(location.href)).text());
  document.querySelector(".who").replaceWith(page.querySelector(".who"));
}

let stream;

// follow has the server send what changes, while somebody looks: a browser has few connections to one host.
function follow() {
  stream?.close();
  if (document.hidden || "static" in content.dataset) return;
  const url = new URL(location.href);
  url.searchParams.delete("done");
  url.searchParams.set("live", content.dataset.hash);
  stream = new EventSource(url);
  stream.onopen = () => show("live", "");
  stream.addEventListener("still", listen);
  stream.onerror = () => {
    show("disconnected; retrying", "away");
    if (stream.readyState === EventSource.CLOSED) setTimeout(follow, 5000); // after an error of HTTP's a browser gives up
  };
  stream.onmessage = (event) => {
    latest = parse(`<main>${event.data}</main>`).querySelector("main");
    content.dataset.hash = event.lastEventId;
    render();
    listen();
  };
}

// lock makes all forms read-only while an answer is awaited: its arrival leaves the page, and would lose later input.
function lock() {
  for (const field of content.querySelectorAll('[action="write"] :is(input, textarea, [type="reset"], .unchoose)')) {
    if (field.matches('[type="file"], button')) field.disabled = Boolean(sending);
    else field.readOnly = Boolean(sending);
  }
}

// setSending notes the form whose answer is awaited, if any, and shows that it is.
function setSending(form) {
  sending = form;
  lock();
  if (form?.matches('[action="write"]')) form.append(pending);
  else pending.remove();
}

// offerRemoval adds a button that takes back the choice of a file, and leaves the text alone.
function offerRemoval(input) {
  input.form.querySelector(".unchoose")?.remove();
  if (input.files.length === 0) return;
  const button = Object.assign(document.createElement("button"), { type: "button", className: "unchoose" });
  button.textContent = "Remove the file";
  button.onclick = () => {
    input.value = "";
    button.remove();
  };
  input.form.querySelector('[type="reset"]').after(button);
}

// send submits a form without leaving the page, so that its input outlasts any failure. It returns whether the
// browser is leaving for the result.
async function send(form) {
  const data = new FormData(form); // before its file input is disabled
  setSending(form);
  const body = form.enctype === "multipart/form-data" ? data : new URLSearchParams(data);
  const signal = AbortSignal.timeout(60_000); // longer than the server takes to give up
  const answer = await fetch(form.action, { method: "POST", body, signal });
  const page = parse(await answer.text());
  if (answer.redirected) {
    if (form.matches('[action="logout"]')) logouts.postMessage("");
    form.reset();
    location.assign(answer.url);
    return drafts.size === 0; // otherwise the user may choose to stay
  }
  if (answer.ok) { // the next step of a deletion
    content.dataset.static = "";
    follow();
    light.hidden = true;
    drafts.clear();
    latest = page.querySelector("main");
    content.replaceChildren(...latest.cloneNode(true).childNodes);
  } else {
    const text = page.querySelector(".verdict h1")?.textContent ?? `Outcome unknown: HTTP status ${answer.status}.`;
    complain(form, text, answer.status);
  }
  return false;
}

// complain shows why a form has failed, until it is sent again or discarded.
function complain(form, text, status) {
  const banner = Object.assign(document.createElement("p"), { className: "banner bad", role: "alert" });
  banner.append(text);
  if (status === 401) {
    const link = { href: "login", target: "_blank", textContent: "Log in in a new tab" };
    banner.append(" ", Object.assign(document.createElement("a"), link), ", and then try again here.");
  }
  if (!drafts.has(form)) banner.dataset.own = "yes"; // the form goes on being updated
  form.append(banner);
}

async function submit(event) {
  const form = event.target;
  if (!form.matches('[action="write"], [action="logout"]')) return;
  event.preventDefault();
  if (sending) return;
  form.querySelector(".banner")?.remove();
  try {
    if (await send(form)) return;
  } catch {
    complain(form, "Outcome unknown: the server did not respond. Try again when it is back.");
  }
  setSending(undefined);
}

// listen notes that the server is there, and watch says so when it has not been heard for a while: "Healthy" may be over.
function listen() {
  heard = Date.now();
  watch();
}

function watch() {
  const seconds = Math.round((Date.now() - heard) / 1000);
  const gone = !document.hidden && !("static" in content.dataset) && seconds > 6; // two keepalives
  silent.hidden = !gone;
  silent.querySelector("b").textContent = `${seconds} s`;
  content.classList.toggle("old", gone);
}

function show(text, state) {
  light.hidden = false;
  light.className = state;
  light.textContent = text;
}

function addCopies() {
  if (!navigator.clipboard) return; // only where the connection is secure
  for (const pre of document.querySelectorAll(".copy")) {
    if (pre.querySelector("button")) continue;
    const button = document.createElement("button");
    button.textContent = "Copy";
    button.dataset.own = "yes";
    button.onclick = async () => {
      await navigator.clipboard.writeText(pre.querySelector("code").textContent);
      button.textContent = "Copied";
      setTimeout(() => (button.textContent = "Copy"), 1500);
    };
    pre.append(button);
  }
}

function resume() {
  heard = Date.now();
  follow();
}

for (const area of document.querySelectorAll("textarea")) { // the user may have been faster than this script
  if (area.value !== area.defaultValue.replaceAll("\r", "")) drafts.add(area.form);
}
document.addEventListener("submit", submit);
document.addEventListener("input", ({ target }) => {
  if (target.form?.querySelector('[type="reset"]')) drafts.add(target.form);
  if (target.type === "file") offerRemoval(target);
});
document.addEventListener("reset", ({ target }) => {
  drafts.delete(target);
  target.querySelector(".banner")?.remove();
  target.querySelector(".unchoose")?.remove();
  setTimeout(render); // after the browser has reset the fields
});
addEventListener("beforeunload", (event) => drafts.size > 0 && event.preventDefault());
addEventListener("pageshow", () => {
  setSending(undefined); // the browser may have kept the page as it was left
  render();
  resume();
});
document.addEventListener("visibilitychange", resume);
logouts.onmessage = () => {
  if (!document.querySelector('[action="logout"]')) return;
  drafts.clear();
  content.replaceChildren();
  location.reload();
};
setInterval(watch, 1000);
