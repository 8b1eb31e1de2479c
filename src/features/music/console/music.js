// The player at the bottom of the window.
//
// A button's `data-play` is a JSON list of songs. Inside a `data-queue` element, the songs of the other buttons follow.
{
  /** "Previous" restarts a song that has played for longer than this. */
  const RESTART_SECONDS = 3;
  const player = document.getElementById('player');
  const audio = player.querySelector('audio');
  const part = (name) => player.querySelector(`[data-part=${name}]`);
  const songsOf = (button) => JSON.parse(button.dataset.play);
  let queue = [];
  let at = 0;
  let isSeeking = false;

  function clock(seconds) {
    const whole = Math.floor(seconds);
    const [hours, minutes] = [Math.floor(whole / 3600), Math.floor(whole / 60) % 60];
    const two = (number) => String(number).padStart(2, '0');
    return `${hours ? `${hours}:${two(minutes)}` : minutes}:${two(whole % 60)}`;
  }

  /** The listed length comes first: it is known before the song loads, and browsers only estimate the length of some files. */
  const length = () => queue[at]?.seconds || (Number.isFinite(audio.duration) ? audio.duration : 0);

  function showTime() {
    const seek = part('seek');
    seek.max = Math.floor(length());
    if (!isSeeking) seek.value = audio.currentTime;
    const elapsed = isSeeking ? Number(seek.value) : audio.currentTime;
    seek.style.setProperty('--filled', `${length() ? Math.min(100, 100 * elapsed / length()) : 0}%`);
    seek.setAttribute('aria-valuetext', `${clock(elapsed)} of ${clock(length())}`);
    part('elapsed').textContent = clock(elapsed);
    part('length').textContent = clock(length());
  }

  const isCurrent = (song) => song.src === queue[at]?.src && song.title === queue[at].title;

  function showState() {
    const plays = queue.length > 0 && !audio.paused && !audio.error;
    part('toggle').classList.toggle('playing', plays);
    part('toggle').setAttribute('aria-label', plays ? 'Pause' : 'Play');
    part('next').disabled = at + 1 >= queue.length;
    for (const button of document.querySelectorAll('[data-play]')) {
      const current = songsOf(button).some(isCurrent);
      button.classList.toggle('current', current);
      button.classList.toggle('playing', current && plays);
      // A button with text says "Pause" instead.
      if (button.matches('.icon-only')) button.setAttribute('aria-pressed', current && plays);
    }
  }

  const showLine = (text) => { part('artist').textContent = text; };

  // A failure also raises the element's "error" event, which reports it.
  const resume = () => audio.play().catch(showState);

  function start(index) {
    if (!queue[index]) return;
    at = index;
    const song = queue[at];
    player.hidden = false;
    part('title').textContent = song.title;
    showLine(song.artist);
    part('cover').hidden = !song.cover;
    if (song.cover) part('cover').src = song.cover;
    audio.src = song.src;
    resume();
    showTime();
    showState();
    if ('mediaSession' in navigator) {
      navigator.mediaSession.metadata = new MediaMetadata({ title: song.title, artist: song.artist, artwork: song.cover ? [{ src: song.cover }] : [] });
    }
  }

  function toggle() {
    if (audio.error) start(at);
    else if (audio.paused) resume();
    else audio.pause();
  }

  function previous() {
    if (at === 0 || audio.currentTime > RESTART_SECONDS) audio.currentTime = 0;
    else start(at - 1);
  }

  function close() {
    queue = [];
    audio.removeAttribute('src');
    audio.load();
    player.hidden = true;
    document.getElementById('main').focus({ preventScroll: true });
    showState();
  }

  document.addEventListener('click', (event) => {
    const button = event.target.closest('[data-play]');
    if (!button) return;
        // Without scripts, a song's link leads to its file.
        event.preventDefault();
        if (songsOf(button).some(isCurrent)) return toggle();
    const buttons = [...button.closest('[data-queue]')?.querySelectorAll('[data-play]') ?? [button]];
    queue = buttons.flatMap(songsOf);
    start(buttons.slice(0, buttons.indexOf(button)).flatMap(songsOf).length);
  });
  document.addEventListener('djdns:swap', showState);

  const next = () => start(at + 1);
  for (const [name, action] of Object.entries({ toggle, previous, next, close })) part(name).addEventListener('click', action);
  navigator.mediaSession?.setActionHandler('previoustrack', previous);
  navigator.mediaSession?.setActionHandler('nexttrack', next);
  part('seek').addEventListener('input', () => { isSeeking = true; showTime(); });
  part('seek').addEventListener('change', ({ target }) => { isSeeking = false; audio.currentTime = target.value; });
  part('volume').addEventListener('input', ({ target }) => {
    audio.volume = target.value / 100;
    target.style.setProperty('--filled', `${target.value}%`);
  });
  part('cover').addEventListener('error', ({ target }) => { target.hidden = true; });

  for (const name of ['timeupdate', 'durationchange']) audio.addEventListener(name, showTime);
  for (const name of ['play', 'pause']) audio.addEventListener(name, showState);
  audio.addEventListener('ended', next);
  audio.addEventListener('waiting', () => showLine('Loading…'));
  audio.addEventListener('canplay', () => showLine(queue[at]?.artist ?? ''));
  audio.addEventListener('error', () => {
    if (queue.length === 0) return;
    showLine('Cannot be played');
    showState();
    djdns.tell(`“${queue[at].title}” cannot be played. The machines that have it may be off, or this browser may not support its format.`);
    next();
  });

  // A cover that no machine can deliver leaves its placeholder.
  document.addEventListener('error', ({ target }) => { if (target.matches?.('.cover img')) target.hidden = true; }, true);
}
