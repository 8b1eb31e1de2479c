// Follows links and sends forms without a reload, so that the player plays on, and keeps the view up to date.
//
// A view steers this with attributes: `data-still` (no updates), `data-live="1000"` (milliseconds between updates),
// `data-keep` (updates leave this element alone) and `id` (updates recognise this element when it moves).
// The event `djdns:swap` on the document follows each change of the view.
'use strict';

const djdns = (() => {
  const UPDATE_MS = 4000;
  /** A hidden tab still shows the count in its title, and keeps `djdns open` running. */
  const BACKGROUND_MS = 60000;
  const NEWS_MS = 6000;
  /** How long a button ignores clicks after an update has put it in the place of another button. */
  const SETTLE_MS = 1000;
  const OFFLINE = 'The console does not respond. If you stopped “djdns open”, run it again.';

  const root = document.documentElement;
  const [main, live, sections, outcome, news] = ['main', 'live', 'sections', 'outcome', 'news'].map((id) => document.getElementById(id));
  const folder = new URL('.', location.href).href;
  const withoutHash = (url) => String(url).split('#')[0];

  /** For each node in the document, the node as the server last sent it. Updates apply only what the server changed. */
  const served = new WeakMap();
  const unsettledUntil = new WeakMap();
  let shownUrl = withoutHash(location.href);
  /** Counts navigations and actions. A response that was requested before the latest one is dropped. */
  let turn = 0;
  /** Whether the view shows a refused form, which an update would take away. */
  let isRefused = main.hasAttribute('data-refused');
  let updateTimer;
  let newsTimer;
  let newsStays = false;

  /** Shows a line at the bottom of the window: for a while, or with `stays` until the console responds again. */
  function tell(text, stays = false) {
    clearTimeout(newsTimer);
    newsStays = stays;
    if (news.textContent !== text) news.textContent = text;
    if (!stays) newsTimer = setTimeout(() => news.replaceChildren(), NEWS_MS);
  }

  function remember(node, original) {
    served.set(node, original);
    for (let a = node.firstChild, b = original.firstChild; a; a = a.nextSibling, b = b.nextSibling) remember(a, b);
    return node;
  }

  const copyOf = (original) => remember(document.importNode(original, true), original);

  /** A form is known by its hidden fields, so what was typed for one proposal never moves to another proposal. */
  function identity(node) {
    if (node.nodeType !== Node.ELEMENT_NODE) return node.nodeName;
    const hidden = node.nodeName === 'FORM' ? [...node.querySelectorAll('input[type=hidden]')].map((field) => field.value) : [];
    const summary = node.nodeName === 'DETAILS' ? node.firstElementChild?.textContent.replace(/\d+/g, '') : '';
    const kind = node.getAttribute('id') ?? node.classList[0];
    return JSON.stringify([node.nodeName, kind, node.getAttribute('name'), summary, hidden]);
  }

  /** Changes a node from what the server sent before to `next`. Focus, input and open folds stay. */
  function morph(node, next) {
    const before = served.get(node);
    if (before.isEqualNode(next) || node.hasAttribute?.('data-keep')) return;
    served.set(node, next);
    if (node.nodeType !== Node.ELEMENT_NODE) {
      node.nodeValue = next.nodeValue;
      return;
    }
    for (const { name } of before.attributes) if (!next.hasAttribute(name)) node.removeAttribute(name);
    for (const { name, value } of next.attributes) if (before.getAttribute(name) !== value) node.setAttribute(name, value);

    const unused = new Map();
    for (const child of [...node.childNodes].filter((child) => served.has(child))) {
      const key = identity(served.get(child));
      if (!unused.has(key)) unused.set(key, []);
      unused.get(key).push(child);
    }
    const pairs = [...next.childNodes].map((wanted) => [unused.get(identity(wanted))?.shift(), wanted]);
    for (const child of [...unused.values()].flat()) child.remove();
    let place = node.firstChild;
    for (const [known, wanted] of pairs) {
      while (place && !served.has(place)) place = place.nextSibling;
      if (known) morph(known, wanted);
      if (known && known === place) place = place.nextSibling;
      else node.insertBefore(known ?? copyOf(wanted), place);
    }
  }

  function replace(node, next) {
    served.set(node, next);
    node.replaceChildren(...[...next.childNodes].map(copyOf));
  }

  /** The view in a response, or null if the response is something else. */
  function parse(response, text) {
    if (!response.headers.get('content-type')?.startsWith('text/html')) return null;
    const page = new DOMParser().parseFromString(text, 'text/html');
    page.querySelectorAll('noscript').forEach((fallback) => fallback.remove());
    return page.getElementById('live') ? page : null;
  }

  function showFrame(page) {
    document.title = page.title;
    morph(sections, page.getElementById('sections'));
    if (newsStays) tell('');
  }

  function swapped() {
    document.dispatchEvent(new CustomEvent('djdns:swap'));
    schedule();
  }

  /** Repeats the outcome of an action for a user who has scrolled past its place. */
  function repeatOutcome() {
    const title = outcome.querySelector('.message-title');
    // On a phone the navigation covers the top of the window.
    const visibleFrom = main.offsetLeft > 0 ? 0 : sections.offsetHeight;
    if (title && title.getBoundingClientRect().top < visibleFrom) tell(title.textContent);
  }

  function openFolds(element) {
        for (let fold = element?.closest('details'); fold; fold = fold.parentElement.closest('details')) fold.open = true;
    }

    function arrive(url, scroll) {
    const target = scroll === undefined && url.hash && document.getElementById(url.hash.slice(1));
    scrollTo(0, scroll ?? 0);
    (live.querySelector('[autofocus]') ?? main).focus({ preventScroll: true });
    if (!target) return;
    openFolds(target);
        target.classList.add('targeted');
    target.scrollIntoView();
  }

  /** Leads to the field that must be corrected, or else to the reason. */
  function showRefusal() {
    const field = live.querySelector('[aria-invalid=true], .invalid :is(input, select, textarea)');
    openFolds(field);
    if (field) field.focus();
    else outcome.scrollIntoView({ block: 'nearest' });
  }

  /** Empties a form whose action succeeded, and closes its fold. */
  function finish(form) {
    form.reset();
    const fold = form.closest('details');
    if (fold?.open && !served.get(fold)?.hasAttribute('open')) {
      fold.open = false;
      fold.firstElementChild.focus({ preventScroll: true });
    }
  }

  /** The ids of the cards that can take the focus if a vote moves its own card away: the later cards, and then that card. */
  function placesAfter(form) {
    const own = form?.closest('.proposal');
    if (!own) return [];
    const cards = [...live.querySelectorAll('.proposal')];
    return [...cards.slice(cards.indexOf(own) + 1), own].map((card) => card.id);
  }

  function setLoading(is) {
    root.classList.toggle('loading', is);
    main.ariaBusy = is ? 'true' : null;
  }

  /** Shows another view. `scroll` is set when the user goes back or forward, `form` when a form was sent. */
  async function visit(address, { scroll, form } = {}) {
    const url = new URL(address, location.href);
    const mine = ++turn;
    setLoading(true);
    try {
      const response = await fetch(url);
      const page = parse(response, await response.text());
      if (mine !== turn) return;
      // The policy of a document cannot change, for example to allow a content server that has started since.
      const media = page?.body.dataset.media;
      if (!page || media && media !== document.body.dataset.media && !page.querySelector('#outcome *, [data-refused]')) return load(url);
      const stays = form && withoutHash(url) === shownUrl;
      if (scroll === undefined && withoutHash(url) !== withoutHash(location.href)) {
        history.replaceState({ scroll: scrollY }, '');
        history.pushState(null, '', url);
      }
      shownUrl = withoutHash(url);
      isRefused = page.querySelector('main[data-refused]') !== null;
      const places = placesAfter(form);
      showFrame(page);
      (stays ? morph : replace)(live, page.getElementById('live'));
      replace(outcome, page.getElementById('outcome'));
      if (!stays) arrive(url, scroll);
      tell('');
      if (isRefused) showRefusal();
      else if (form?.isConnected) finish(form);
      if (!main.contains(document.activeElement)) {
        const card = stays ? places.map((id) => document.getElementById(id)).find(Boolean) : null;
        (card ?? main).focus({ preventScroll: true });
      }
      repeatOutcome();
      swapped();
    } catch {
      if (mine === turn) tell(OFFLINE, true);
    } finally {
      if (mine === turn) setLoading(false);
    }
  }

  function load(url) {
    if (withoutHash(url) === withoutHash(location.href)) location.reload();
    else location.assign(url);
  }

  const actionButtons = () => [...live.querySelectorAll('form[method=post] button')].map((button) => [button, button.getBoundingClientRect()]);
  const overlap = (a, b) => a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom;

  /** Applies an update. A proposal must not take the place of another proposal just as the user clicks. */
  function updateView(next) {
    if (served.get(live).isEqualNode(next)) return;
    // A finger can be about to touch any button.
    const isAimedAt = (button) => button.matches(':hover') || matchMedia('(pointer: coarse)').matches;
    const before = actionButtons().filter(([button, box]) => isAimedAt(button) && box.bottom > 0 && box.top < innerHeight);
    const focused = document.activeElement;
    morph(live, next);
    if (focused !== document.activeElement) (focused.isConnected ? focused : main).focus({ preventScroll: true });
    for (const [button, box] of actionButtons()) {
      if (before.some(([other, was]) => other.form !== button.form && overlap(box, was))) unsettledUntil.set(button, Date.now() + SETTLE_MS);
    }
    document.dispatchEvent(new CustomEvent('djdns:swap'));
  }

  const isStill = () => isRefused || live.querySelector('[data-still]') !== null;
  const isBusy = () => root.classList.contains('loading') || live.querySelector('[aria-busy]') !== null;

  async function refresh() {
    // A request that starts during a navigation or an action is for the view as it was before.
    const mine = isBusy() ? null : turn;
    try {
      const response = await fetch(shownUrl, { headers: { 'x-djdns': 'update' } });
      const page = parse(response, await response.text());
      if (!page) throw new Error(response.status);
      if (mine === turn && !isBusy()) {
        showFrame(page);
        // A passing failure must not take away what the user is typing.
        const isTyping = !response.ok && live.querySelector('form') !== null;
        const isSelecting = String(getSelection()) !== '' && !document.activeElement.matches('input, textarea');
        if (!isStill() && !isTyping && !isSelecting) updateView(page.getElementById('live'));
      }
    } catch {
      if (mine === turn) tell(OFFLINE, true);
    }
    schedule();
  }

  function schedule() {
    clearTimeout(updateTimer);
    const wanted = Number(live.querySelector('[data-live]')?.dataset.live) || UPDATE_MS;
    updateTimer = setTimeout(refresh, document.hidden || isStill() ? BACKGROUND_MS : wanted);
  }

  /** Sends a form once. The response is the address of the view that shows the outcome. */
  async function send(form, fields) {
    if (form.hasAttribute('aria-busy')) return;
    form.setAttribute('aria-busy', 'true');
    const mine = ++turn;
    setLoading(false);
    try {
      const response = await fetch(form.getAttribute('action') ?? 'do', { method: 'POST', body: fields, headers: { 'x-djdns': 'form' } });
      const text = await response.text();
      const page = parse(response, text);
      if (page) {
        replace(outcome, page.getElementById('outcome'));
        showRefusal();
      } else if (!response.ok) {
        tell(text);
      } else if (mine === turn || !root.classList.contains('loading') && form.isConnected) {
        await visit(text, { form });
      } else {
        // The user has gone to another view in the meantime, and stays there.
        const result = await fetch(text);
        const done = parse(result, await result.text());
        tell(done.querySelector('#outcome .message-title, .error').textContent);
      }
    } catch {
      tell('The console does not respond, so the action may have failed. If you stopped “djdns open”, run it again.', true);
    }
    form.removeAttribute('aria-busy');
  }

  async function copy(button) {
    const text = button.closest('.copy-box').querySelector('code');
    const label = button.querySelector('span');
    try {
      await navigator.clipboard.writeText(text.textContent);
    } catch {
      // Browsers offer the clipboard only on this machine's own address and over https.
      getSelection().selectAllChildren(text);
      if (!document.execCommand('copy')) return tell('The text is selected. Press Ctrl-C to copy it.');
      getSelection().removeAllRanges();
    }
    label.firstChild.nodeValue = 'Copied';
    setTimeout(() => { label.firstChild.nodeValue = 'Copy'; }, 2000);
  }

  const isView = (url) => url.startsWith(folder) && /^[a-z-]*([?#]|$)/.test(url.slice(folder.length));

  // On the window, so that the listeners of the views come first.
  addEventListener('click', (event) => {
    const button = event.target.closest('button');
    // After the first click of a double click, the next proposal may already be under the mouse.
    if (event.detail > 1 && button?.type === 'submit' && button.form?.getAttribute('method') === 'post') return event.preventDefault();
    if (button && event.detail > 0 && unsettledUntil.get(button) > Date.now()) {
      event.preventDefault();
      return tell('This page has just changed. Check it, then press the button again.');
    }
    if (button?.hasAttribute('data-copy')) return copy(button);
    if (button?.hasAttribute('data-dismiss-outcome')) {
      outcome.replaceChildren();
      return main.focus({ preventScroll: true });
    }
    const link = event.target.closest('a[href]');
    const isPlain = !(event.defaultPrevented || event.button || event.ctrlKey || event.metaKey || event.shiftKey || event.altKey);
    if (!(link instanceof HTMLAnchorElement) || !isPlain || link.target || link.hasAttribute('download') || !isView(link.href)) return;
    if (link.hash && withoutHash(link.href) === shownUrl) return openFolds(document.getElementById(link.hash.slice(1)));
    event.preventDefault();
    visit(link.href);
  });

  addEventListener('submit', (event) => {
    if (event.defaultPrevented) return;
    const form = event.target;
    const fields = new URLSearchParams(new FormData(form));
    if (event.submitter?.name) fields.append(event.submitter.name, event.submitter.value);
    // Attributes, because a field with the name "action" or "method" hides the property.
    const url = new URL(form.getAttribute('action') ?? shownUrl, location.href);
    if (!isView(url.href)) return;
    event.preventDefault();
    if (form.getAttribute('method') === 'post') return send(form, fields);
    url.search = fields;
    visit(url);
  });

  addEventListener('popstate', (event) => {
    if (withoutHash(location.href) !== shownUrl) visit(location.href, { scroll: event.state?.scroll ?? 0 });
  });
  document.addEventListener('visibilitychange', () => document.hidden || refresh());

  root.classList.add('scripted');
  live.querySelectorAll('noscript').forEach((fallback) => fallback.remove());
  for (const part of [live, sections]) remember(part, part.cloneNode(true));
    openFolds(document.getElementById(location.hash.slice(1)));
  schedule();
  return { visit, refresh, tell };
})();
