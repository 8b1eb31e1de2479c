onmessage = event => fetch(event.data, {mode: "no-cors"}).then(() => postMessage("reached"), () => postMessage("failed"));
