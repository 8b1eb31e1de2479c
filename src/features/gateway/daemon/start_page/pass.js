// Sends the pass in the address's fragment to the gateway, and removes it from the address.
'use strict';
function takePass() {
  const pass = location.hash.slice(1), form = document.getElementById('take');
  // A short fragment names a section.
  if (pass.length < 20) return;
  history.replaceState(null, '', '/');
  form.elements.pass.value = pass;
  form.submit();
}
addEventListener('hashchange', takePass);
takePass();
