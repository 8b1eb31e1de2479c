// Shows the hours of charts in local time, and moves between them by keyboard.
{
  const clock = new Intl.DateTimeFormat('en-GB', { hour: '2-digit', minute: '2-digit' });

  function showLocalTimes() {
    for (const time of document.querySelectorAll('[data-hour]')) time.firstChild.nodeValue = clock.format(time.dataset.hour * 1000);
    for (const remark of document.querySelectorAll('[data-utc]')) remark.hidden = true;
  }

  showLocalTimes();
  document.addEventListener('djdns:swap', showLocalTimes);

  document.addEventListener('keydown', (event) => {
    const slot = event.target.closest('.slot');
    if (!slot) return;
    const slots = slot.parentElement;
    slots.classList.toggle('dismissed', event.key === 'Escape');
    const next = { ArrowLeft: slot.previousSibling, ArrowRight: slot.nextSibling, Home: slots.firstChild, End: slots.lastChild }[event.key];
    if (next === undefined || event.altKey) return;
    event.preventDefault();
    next?.focus();
  });

  document.addEventListener('focusout', (event) => event.target.closest?.('.slots')?.classList.remove('dismissed'));
}
