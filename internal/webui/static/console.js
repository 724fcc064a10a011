// Keeps the page up to date, and copies commands. Without it all pages work; one reloads them by hand.

const content = document.getElementById("content");
const light = document.getElementById("live");

const silent = document.getElementById("silent");
const edited = new WeakSet(); // forms
let heard = Date.now();

// isBusy says whether somebody is at work in a form: it stays as it is, with the version that it is about.
function isBusy(element) {
  return element.localName === "form" && (edited.has(element) || element.contains(document.activeElement) || element.closest("details[open]") !== null);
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

// fill gives an element what another one has in it. An element that is there already stays, whatever comes or goes before it.
function fill(old, now) {
  let next = old.firstChild;
  const drop = () => {
    const gone = next;
    next = next.nextSibling;
    const keep = gone.dataset?.own || gone.localName === "form" && isBusy(gone) || [...(gone.querySelectorAll?.("form") ?? [])].some(isBusy);
    if (!keep) gone.remove();
  };
  for (const node of [...now.childNodes]) {
    let same = next;
    while (same && same.nodeName !== node.nodeName && node.nodeType === Node.ELEMENT_NODE) same = same.nextSibling;
    if (same?.nodeName !== node.nodeName) {
      old.insertBefore(node, next);
      continue;
    }
    while (next !== same) drop();
    next = same.nextSibling;
    become(same, node);
  }
  while (next) drop();
}

let stream;

// follow has the server send what changes, while somebody looks: a browser has few connections to one host.
function follow() {
  stream?.close();
  if (document.hidden) return;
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
    const page = new DOMParser().parseFromString(`<main>${event.data}</main>`, "text/html");
    fill(content, page.querySelector("main"));
    content.dataset.hash = event.lastEventId;
    listen();
    addCopies();
  };
}

// listen notes that the server is there, and watch says so when it has not been heard for a while: "Healthy" may be over.
function listen() {
  heard = Date.now();
  watch();
}

function watch() {
  const seconds = Math.round((Date.now() - heard) / 1000);
  const gone = !document.hidden && seconds > 10;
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

addCopies();
if (!("static" in content.dataset)) {
  follow();
  document.addEventListener("visibilitychange", () => {
    heard = Date.now();
    follow();
  });
  document.addEventListener("input", (event) => event.target.form && edited.add(event.target.form));
  setInterval(watch, 1000);
}
