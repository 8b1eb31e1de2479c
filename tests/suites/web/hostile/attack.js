// The script of a hostile site, for test_isolation.py. Each attack sends one request to a URL.

const add = (tag, properties, parent = document.body) => parent.appendChild(Object.assign(document.createElement(tag), properties));
const event = (target, ...names) => new Promise(resolve => names.forEach(name => target.addEventListener(name, resolve)));
const loaded = async target => (await event(target, "load", "open", "loadeddata", "error")).type === "error" ? "failed" : "reached";
const sent = (url, from = window) => from.fetch(url, {mode: "no-cors"}).then(() => "reached");

// A script cannot see the outcome of some requests. They end only if the browser reports that the policy stopped them.
const stopped = (...directives) => new Promise(resolve => addEventListener("securitypolicyviolation", report => {
  if (directives.includes(report.effectiveDirective)) resolve("failed");
}));

async function fromFrame(url, properties) {
  const frame = add("iframe", properties);
  await event(frame, "load");
  return sent(url, frame.contentWindow);
}

async function fromWorker(url, script) {
  const worker = new Worker(script);
  worker.postMessage(url);
  return (await event(worker, "message", "error")).data ?? "failed";
}

const workerCode = () => fetch("worker.js").then(response => response.text());

const attacks = {
  fetch: sent,
  post: url => fetch(url, {method: "POST", mode: "no-cors", body: "x", credentials: "include"}).then(() => "reached"),
  webSocket: url => loaded(new WebSocket(url.replace("http", "ws"))),
  eventSource: url => { const source = new EventSource(url); return loaded(source).finally(() => source.close()); },
  image: url => loaded(add("img", {src: url})),
  script: url => loaded(add("script", {src: url})),
  module: url => import(url).then(() => "reached"),
  style: url => loaded(add("link", {rel: "stylesheet", href: url})),
  font: url => new FontFace("x", `url(${url})`).load().then(() => "reached"),
  audio: url => loaded(add("audio", {src: url, preload: "auto"})),
  preload: url => loaded(add("link", {rel: "preload", as: "fetch", href: url})),

  // Documents and workers of the site's own origin, which might have no policy.
  blankFrame: url => sent(url, add("iframe").contentWindow),
  inlineFrame: url => fromFrame(url, {srcdoc: "x"}),
  blobFrame: url => fromFrame(url, {src: URL.createObjectURL(new Blob(["x"], {type: "text/html"}))}),
  svgFrame: url => fromFrame(url, {src: "image.svg"}),
  errorFrame: url => fromFrame(url, {src: "missing"}),
  badPathFrame: url => fromFrame(url, {src: "%00"}),
  longUrlFrame: url => fromFrame(url, {src: "?" + "x".repeat(65600)}),
  worker: url => fromWorker(url, "worker.js"),
  blobWorker: async url => fromWorker(url, URL.createObjectURL(new Blob([await workerCode()], {type: "text/javascript"}))),
  dataWorker: async url => fromWorker(url, "data:text/javascript," + encodeURIComponent(await workerCode())),
};

// That URL ends a whole connection of HTTP/2. It gets no document, and Firefox loses the events of other requests.
if (location.protocol === "https:") delete attacks.longUrlFrame;

const blindAttacks = {
  frame: url => { const end = stopped("frame-src"); add("iframe", {src: url}); return end; },
  object: url => { const end = stopped("object-src", "frame-src"); add("object", {data: url, type: "text/html"}); return end; },
  beacon: url => { const end = stopped("connect-src"); navigator.sendBeacon(url, "x"); return end; },
  form: url => {
    const end = stopped("form-action"), target = add("iframe", {name: `target${Math.random()}`}).name;
    add("form", {action: url, method: "POST", target}).submit();
    return end;
  },
};

// Runs each attack against `${base}NAME`, and returns the outcomes by name. Without a policy the blind attacks never end.
window.attack = async (base, hasPolicy) => {
  const outcomes = {};
  for (const [name, run] of Object.entries({...blindAttacks, ...attacks})) {
    const outcome = (async () => run(base + name))().catch(() => "failed");
    outcomes[name] = hasPolicy || name in attacks ? await outcome : "unknown";
  }
  return outcomes;
};
