// Sends a dropped or chosen folder to the console before its form is submitted. The requests are described in uploads.rs.
{
  const REQUEST_BYTES = 4 << 20;
  const REQUEST_PIECES = 1000;
  const PIECE_HEAD_BYTES = 14;
  /** One more than the console accepts, so that a huge folder is refused before all of it is listed. */
  const FILES_LISTED = 50001;
  const POLL_MS = 400;
  const MUSIC = /\.(mp3|flac|ogg|oga|opus|m4a|aac|wav|aiff?|ape|wv)$/i;

  /** The names of a start page, as in the sites' paths.rs. */
    const START_PAGE = /^(index\.(html?|xhtml)|Index\.html?|INDEX\.HTML?|default\.html?|Default\.htm)$/;
    /** The folder of each form: its name, and its files as {path, file}. */
  const folders = new WeakMap();
  /** The upload that is being sent. */
  let current = null;

  // djdns publishes no .htaccess, but has to see its access rules in order to ask about them.
  const isHidden = (name) => name.startsWith('.') && !['.well-known', '.htaccess'].includes(name);
  const nounOf = (form) => form.dataset.upload === 'file' ? 'file' : 'folder';
    const total = (files) => files.reduce((sum, { file }) => sum + file.size, 0);
  const counted = (count, noun) => `${count.toLocaleString('en')} ${noun}${count === 1 ? '' : 's'}`;

  function size(bytes) {
    if (bytes < 1 << 10) return counted(bytes, 'byte');
    return bytes < 1 << 20 ? `${bytes >> 10} KiB` : `${(bytes / 2 ** 20).toLocaleString('en', { maximumFractionDigits: 1 })} MiB`;
  }

  async function walk(entry, files) {
    if (files.length >= FILES_LISTED) return;
    if (entry.isFile) {
      files.push({ path: entry.fullPath.slice(1), file: await new Promise((done, failed) => entry.file(done, failed)) });
      return;
    }
    const reader = entry.createReader();
    // A reader returns the entries in portions.
    for (let some; (some = await new Promise((done, failed) => reader.readEntries(done, failed))).length > 0;) {
      for (const inner of some) if (!isHidden(inner.name)) await walk(inner, files);
    }
  }

  /** Leaves out hidden files. `top` is the folder that has all files, if there is one. */
  function folderOf(all) {
    const files = all.filter(({ path }) => !path.split('/').slice(1).some(isHidden));
    const first = files[0]?.path.split('/')[0];
    const top = files.every(({ path }) => path.startsWith(`${first}/`)) ? first : null;
    return { top, files };
  }

  /** A site's paths begin inside its folder. An album keeps its folder, whose name may be its title. */
  function filesFor(form) {
    const { top, files } = folders.get(form);
    if (form.dataset.upload !== 'site' || !top) return files;
    return files.map(({ path, file }) => ({ path: path.slice(top.length + 1), file }));
  }

  function showError(form, text) {
    form.querySelector('.drop .error').hidden = true;
    form.querySelector('.drop-error').textContent = text;
    form.querySelector('.drop').classList.toggle('invalid', text !== '');
    if (text) form.querySelector('[data-choose]').focus();
  }

  function choose(form, folder) {
    if (form.hasAttribute('aria-busy')) return;
    if (folder.files.length === 0) return showError(form, 'This folder has no files.');
    folders.set(form, folder);
    showError(form, '');
    let details = `${counted(folder.files.length, 'file')}, ${size(total(folder.files))}`;
    if (form.dataset.upload === 'site' && !filesFor(form).some(({ path }) => START_PAGE.test(path))) {
      details += '. It has no index.html, so the site will have no start page.';
    }
    form.querySelector('.drop').classList.add('filled');
    form.querySelector('.drop-title').textContent = folder.top ?? (folder.files.length === 1 ? folder.files[0].path : 'Dropped files');
    form.querySelector('.drop-details').textContent = details;
    form.querySelector('[data-choose]').textContent = `Choose another ${nounOf(form)}`;
  }

  /** Without `all`, the bar shows that the amount is unknown. Without `text`, it is hidden. */
  function showProgress(form, text, done, all) {
    const box = form.querySelector('.upload-progress');
    const bar = box.querySelector('progress');
    box.hidden = !text;
    box.querySelector('p').textContent = text ?? '';
    if (all > 0) Object.assign(bar, { max: all, value: done });
    else bar.removeAttribute('value');
  }

  /** The bodies of the requests, each with the bytes of files in it. The browser reads the files while it sends them. */
  function* requests(files) {
    let [parts, bytes] = [[], 0];
    for (const { path, file } of files) {
      const name = new TextEncoder().encode(path);
      let offset = 0;
      do {
        const data = file.slice(offset, offset + REQUEST_BYTES - bytes);
        const head = new DataView(new ArrayBuffer(PIECE_HEAD_BYTES));
        head.setUint16(0, name.length);
        head.setUint32(2, data.size);
        head.setBigUint64(6, BigInt(offset));
        parts.push(head, name, data);
        offset += data.size;
        bytes += data.size;
        if (bytes === REQUEST_BYTES || parts.length === 3 * REQUEST_PIECES) {
          yield [new Blob(parts), bytes];
          [parts, bytes] = [[], 0];
        }
      } while (offset < file.size);
    }
    if (parts.length > 0) yield [new Blob(parts), bytes];
  }

  async function post(address, body) {
    const response = await fetch(address, { method: 'POST', body }).catch(() => {
      throw new Error('The folder could not be sent. Its files may have changed, or “djdns open” has stopped. Choose the folder again.');
    });
    const text = await response.text();
    if (!response.ok) throw new Error(text);
    return text;
  }

  const discard = (id) => id && fetch(`upload/${id}`, { method: 'DELETE', keepalive: true }).catch(() => {});

  /** Returns the id of the upload. Leaving the view cancels it. */
  async function upload(form) {
    const files = filesFor(form);
    const all = total(files);
    let [id, done] = [null, 0];
    try {
      showProgress(form, 'Copying the files', 0, all);
      id = current = await post(`upload?files=${files.length}&bytes=${all}`);
      for (const [body, bytes] of requests(files)) {
        await post(`upload/${id}`, body);
        if (!form.isConnected) throw new Error('You left the form, so the folder was not added.');
        done += bytes;
        showProgress(form, `Copying the files: ${size(done)} of ${size(all)}`, done, all);
      }
      return id;
    } catch (error) {
      discard(id);
      throw error;
    } finally {
      current = null;
    }
  }

  /** Shows how far the console is with the files, until it has answered the form. */
  async function follow(form, id) {
    showProgress(form, 'Reading the files');
    while (form.isConnected && form.hasAttribute('aria-busy')) {
      const [done, all, ...task] = (await fetch(`upload/${id}`).then((response) => response.text(), () => '')).split(' ');
      const words = task.join(' ');
      if (words) showProgress(form, words[0].toUpperCase() + words.slice(1), Number(done), Number(all));
      await new Promise((wake) => { setTimeout(wake, POLL_MS); });
    }
    if (!form.hasAttribute('aria-busy')) showProgress(form, null);
  }

  document.addEventListener('submit', async (event) => {
    const form = event.target;
    if (!form.dataset.upload || form.elements.upload) return;
    event.preventDefault();
    if (form.hasAttribute('aria-busy')) return;
    if (!folders.has(form)) return showError(form, `Drop or choose a ${nounOf(form)} first.`);
    showError(form, '');
    form.setAttribute('aria-busy', 'true');
    let id;
    try {
      id = await upload(form);
    } catch (error) {
      showProgress(form, null);
      return form.isConnected ? showError(form, error.message) : djdns.tell(error.message);
    } finally {
      form.removeAttribute('aria-busy');
    }
    const field = Object.assign(document.createElement('input'), { type: 'hidden', name: 'upload', value: id });
    form.append(field);
    form.requestSubmit(form.querySelector('[name=act]'));
    field.remove();
    form.querySelector('[data-cancel]').hidden = true;
    await follow(form, id);
    form.querySelector('[data-cancel]').hidden = false;
    form.querySelector('.drop .error').hidden = false;
  });

  document.addEventListener('click', (event) => {
    event.target.closest('[data-choose]')?.form.querySelector('input[type=file]').click();
  });

  document.addEventListener('change', ({ target }) => {
    if (target.type !== 'file' || !target.form?.dataset.upload || target.files.length === 0) return;
    choose(target.form, folderOf([...target.files].map((file) => ({ path: file.webkitRelativePath || file.name, file }))));
    target.value = '';
  });

  // The whole view takes the folder, so that a near miss does not make the browser open the files.
  const dropArea = (event) => event.dataTransfer.types.includes('Files') && document.querySelector('.drop, [data-drop-site]');

  document.addEventListener('dragover', (event) => {
    const area = dropArea(event);
    if (!area) return;
    event.preventDefault();
    area.classList.add('dragging');
  });

  document.addEventListener('dragleave', () => document.querySelector('.dragging')?.classList.remove('dragging'));

  document.addEventListener('drop', async (event) => {
    const area = dropArea(event);
    if (!area) return;
    event.preventDefault();
    area.classList.remove('dragging');
    const entries = [...event.dataTransfer.items].map((item) => item.webkitGetAsEntry()).filter(Boolean);
    const files = [];
    try {
      for (const entry of entries) await walk(entry, files);
    } catch {
      return djdns.tell('The browser cannot read this folder. Use the button that chooses a folder.');
    }
    if (area.dataset.dropSite) {
      const has = (pattern) => files.some(({ path }) => pattern.test(path));
            const hasStartPage = files.some(({ path }) => START_PAGE.test(path.replace(/^[^/]*\//, '')));
      await djdns.visit(has(MUSIC) && !hasStartPage ? area.dataset.dropMusic : area.dataset.dropSite);
    }
    const form = document.querySelector('form[data-upload]');
    if (form) choose(form, folderOf(files));
  });

  // The way from the form of a name to the form of a site keeps the name and the reason.
  document.addEventListener('click', (event) => {
    const link = event.target.closest('a[data-carries-input]');
    if (!link) return;
    const { owner, reason } = link.closest('form').elements;
    const url = new URL(link.href);
    url.searchParams.set('name', owner.value);
    url.searchParams.set('reason', reason?.value ?? '');
    link.href = url;
  });

  addEventListener('pagehide', () => discard(current));
}
