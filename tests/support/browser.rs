//! A headless Chromium, steered over a pipe by the DevTools protocol.

use std::{
    io::{BufRead, BufReader, Write},
    path::Path,
    process::{Child, ChildStdin, ChildStdout, Command, Stdio},
    time::Duration,
};

use djdns_os::clock;
use serde_json::{Value, json};

/// The longest that a page may take for what a test waits for.
const PATIENCE: Duration = Duration::from_secs(20);

/// A browser with one tab; ended when it is dropped.
pub struct Browser {
    child: Child,
    to: ChildStdin,
    from: BufReader<ChildStdout>,
    session: Option<String>,
    sent: u64,
    /// What the browser's log has of errors.
    pub errors: Vec<String>,
}

impl Browser {
    /// Starts it with a profile of its own in this directory.
    pub fn start(profile: &Path) -> Browser {
        // Chromium reads commands from descriptor 3 and answers on 4.
        let mut command = Command::new("sh");
        command.args(["-c", "exec \"$@\" 3<&0 4>&1 >/dev/null 2>&1", "sh", "chromium"]);
        command.args([
            "--headless",
            "--remote-debugging-pipe",
            "--disable-gpu",
            "--disable-quic",
            "--no-first-run",
            "--disable-background-networking",
            "--disable-component-update",
            "--disable-sync",
            "--autoplay-policy=no-user-gesture-required",
            "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost",
        ]);
        if rustix::process::geteuid().is_root() {
            // As root it does not start otherwise.
            command.arg("--no-sandbox");
        }
        command.arg(format!("--user-data-dir={}", profile.display()));
        command.stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut child = command.spawn().expect("sh is there");
        let to = child.stdin.take().expect("it is piped");
        let from = BufReader::new(child.stdout.take().expect("it is piped"));
        let mut browser = Browser { child, to, from, session: None, sent: 0, errors: Vec::new() };
        let tab = browser.call("Target.createTarget", &json!({"url": "about:blank"}));
        let attach = json!({"targetId": tab["targetId"], "flatten": true});
        let session = browser.call("Target.attachToTarget", &attach);
        browser.session = session["sessionId"].as_str().map(str::to_owned);
        for domain in ["Page", "Runtime", "Log"] {
            browser.call(&format!("{domain}.enable"), &json!({}));
        }
        browser
    }

    /// Sends a command and returns its result.
    fn call(&mut self, method: &str, params: &Value) -> Value {
        self.sent += 1;
        let mut message = json!({"id": self.sent, "method": method, "params": params});
        if let Some(session) = &self.session {
            message["sessionId"] = json!(session);
        }
        self.to.write_all(format!("{message}\0").as_bytes()).expect("the browser runs");
        loop {
            let mut answer = Vec::new();
            self.from.read_until(0, &mut answer).expect("the browser runs");
            answer.pop();
            assert!(!answer.is_empty(), "the browser ended: is `chromium` installed?");
            let answer: Value = serde_json::from_slice(&answer).expect("it speaks JSON");
            if answer["id"] == json!(self.sent) {
                assert!(answer["error"].is_null(), "{method}: {}", answer["error"]);
                return answer["result"].clone();
            }
            self.note(&answer);
        }
    }

    /// Keeps the errors among the browser's events.
    fn note(&mut self, event: &Value) {
        let params = &event["params"];
        match event["method"].as_str() {
            Some("Log.entryAdded") if params["entry"]["level"] == "error" => {
                self.errors.push(params["entry"].to_string());
            }
            Some("Runtime.exceptionThrown") => self.errors.push(params.to_string()),
            Some("Runtime.consoleAPICalled") if params["type"] == "error" => {
                self.errors.push(params["args"].to_string());
            }
            _ => {}
        }
    }

    /// Sets the width of the window, as of a telephone or a screen.
    pub fn resize(&mut self, width: u32) {
        let size =
            json!({"width": width, "height": 900, "deviceScaleFactor": 1, "mobile": width < 600});
        self.call("Emulation.setDeviceMetricsOverride", &size);
    }

    /// Opens an address and waits for the page.
    pub fn open(&mut self, address: &str) {
        self.call("Page.navigate", &json!({"url": address}));
        self.wait("document.readyState === 'complete' && location.href !== 'about:blank'");
    }

    /// The value of a JavaScript expression, of which promises are awaited.
    pub fn eval(&mut self, script: &str) -> Value {
        let params = json!({"expression": script, "awaitPromise": true, "returnByValue": true});
        let result = self.call("Runtime.evaluate", &params);
        assert!(result["exceptionDetails"].is_null(), "{script}: {result}");
        result["result"]["value"].clone()
    }

    /// Waits until an expression is true. A page that is being left has none.
    pub fn wait(&mut self, script: &str) {
        let begun = clock::ticks();
        let params = json!({"expression": script, "returnByValue": true});
        while self.call("Runtime.evaluate", &params)["result"]["value"] != json!(true) {
            let waited = Duration::from_millis(clock::ticks() - begun);
            assert!(waited < PATIENCE, "not true: {script}\n{}", self.text());
            clock::pause(Duration::from_millis(20));
        }
    }

    /// The text that the page shows.
    pub fn text(&mut self) -> String {
        let params = json!({"expression": "document.body.innerText", "returnByValue": true});
        let result = self.call("Runtime.evaluate", &params);
        result["result"]["value"].as_str().unwrap_or_default().to_owned()
    }

    /// Writes a picture of the whole page, for people, if `$DJDNS_SCREENSHOTS` names a directory.
    pub fn picture(&mut self, name: &str) {
        let Some(dir) = std::env::var_os("DJDNS_SCREENSHOTS") else { return };
        let shot = json!({"format": "png", "captureBeyondViewport": true});
        let shot = self.call("Page.captureScreenshot", &shot);
        let bytes =
            data_encoding::BASE64.decode(shot["data"].as_str().expect("a picture").as_bytes());
        std::fs::write(Path::new(&dir).join(name), bytes.expect("base64")).expect("it is written");
    }
}

impl Drop for Browser {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
