//! A headless Chromium that lives where clients do, driven over the DevTools protocol as a person
//! with only a keyboard would drive it.

use std::io::{BufRead as _, BufReader, Write as _};
use std::process::{Child, ChildStdout, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::network::Network;

const LIMIT: Duration = Duration::from_secs(60);
/// It reads commands from descriptor 3 and answers on 4, which reach into a network namespace.
const START: &str = "exec \"$@\" 3<&0 4>&1 </dev/null >/dev/null 2>&1";
const CHROMIUM: &str = "chromium --headless --remote-debugging-pipe --window-size=1280,900 \
    --disable-gpu --no-first-run --no-proxy-server --disable-extensions \
    --disable-background-networking --disable-component-update \
    --disable-features=WebUIOmniboxPopup,WebUIOmniboxAimPopup,InitialWebUI,WebUIReloadButton";
/// As root it would raise its own priority, and starve the nodes of all tests while it starts.
const MODEST: [&str; 3] = ["setpriv", "--bounding-set", "-sys_nice"];

/// A browser with one tab and a new profile.
#[derive(Debug)]
pub(crate) struct Browser {
    process: Child,
    answers: BufReader<ChildStdout>,
    session: Option<Value>,
    calls: u64,
    /// What scripts have thrown, and what the page's policy has refused.
    pub(crate) complaints: Vec<String>,
    _profile: tempfile::TempDir,
}

impl Browser {
    pub(crate) fn start(network: &Network) -> Self {
        let profile = tempfile::tempdir().unwrap();
        let mut command = network.client_command("sh");
        let is_root = rustix::process::geteuid().is_root();
        command.args(["-c", START, "sh"]).args(MODEST.iter().filter(|_| is_root));
        command.args(CHROMIUM.split(' ')).args(is_root.then_some("--no-sandbox"));
        command.arg(format!("--user-data-dir={}", profile.path().display()));
        let mut process = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let answers = BufReader::new(process.stdout.take().unwrap());
        let complaints = Vec::new();
        let mut this =
            Self { process, answers, session: None, calls: 0, complaints, _profile: profile };
        let tab = this.call("Target.createTarget", json!({"url": "about:blank"}));
        let tab = json!({"targetId": tab["targetId"], "flatten": true});
        this.session = Some(this.call("Target.attachToTarget", tab)["sessionId"].take());
        for domain in ["Runtime.enable", "Log.enable"] {
            this.call(domain, json!({}));
        }
        this
    }

    /// Opens the page of a gate, past the warning about its certificate if there is one.
    pub(crate) fn visit(&mut self, url: &str) {
        let went = self.call("Page.navigate", json!({"url": url}));
        if went["errorText"] == "net::ERR_CERT_AUTHORITY_INVALID" {
            let is_warned = "document.readyState == 'complete' && document.getElementById";
            self.wait(&format!("{is_warned}('proceed-link')?.id"));
            self.value("document.getElementById('proceed-link').click()");
        }
        self.wait("document.querySelector('main h1') != null");
    }

    /// What an expression comes to in the page; null if it throws.
    pub(crate) fn value(&mut self, expression: &str) -> Value {
        let asked = json!({"expression": expression, "returnByValue": true, "awaitPromise": true});
        self.call("Runtime.evaluate", asked)["result"]["value"].take()
    }

    /// Waits until an expression is true, as JavaScript has it.
    #[track_caller]
    pub(crate) fn wait(&mut self, expression: &str) {
        let began = Instant::now();
        while self.value(&format!("Boolean({expression})")) != true {
            if began.elapsed() > LIMIT {
                let shown = self.value("document.body.innerText");
                panic!("never: {expression}\n{shown}\n{:?}", self.complaints);
            }
            sleep(Duration::from_millis(40));
        }
    }

    /// Waits until an element has this in its text.
    #[track_caller]
    pub(crate) fn sees(&mut self, selector: &str, text: &str) {
        let all = format!("[...document.querySelectorAll({selector:?})]");
        self.wait(&format!("{all}.some((one) => one.innerText.includes({text:?}))"));
    }

    /// Types where the focus is.
    pub(crate) fn write(&mut self, text: &str) {
        self.call("Input.insertText", json!({"text": text}));
    }

    /// `Enter`, `Backspace`, `Tab`, a space or a letter; with `Ctrl+` before it or not.
    pub(crate) fn press(&mut self, keys: &str) {
        let (modifiers, key) = keys.strip_prefix("Ctrl+").map_or((0, keys), |key| (2, key));
        let (code, text) = match key {
            "Enter" => (b'\r', "\r"),
            "Backspace" => (8, ""),
            "Tab" => (b'\t', ""),
            _ => (key.as_bytes()[0].to_ascii_uppercase(), key),
        };
        for kind in ["keyDown", "keyUp"] {
            let text = if modifiers == 0 { text } else { "" };
            let event = json!({
                "type": kind, "key": key, "text": text,
                "windowsVirtualKeyCode": code, "modifiers": modifiers,
            });
            self.call("Input.dispatchKeyEvent", event);
        }
    }

    /// Presses Tab until the focus is on what has this in its label or text.
    #[track_caller]
    pub(crate) fn reach(&mut self, label: &str) {
        let is_there = format!(
            "(({{ ariaLabel, innerText, tabIndex }}) => tabIndex >= 0 && \
             (ariaLabel ?? innerText).includes({label:?}))(document.activeElement)"
        );
        for _ in 0..50 {
            if self.value(&is_there) == true {
                return;
            }
            self.press("Tab");
        }
        panic!("no Tab leads to `{label}`: {}", self.value("document.body.innerText"));
    }

    /// Answers the page that asks for a token.
    pub(crate) fn sign_in(&mut self, token: &str) {
        self.wait("document.activeElement.name == 'token'");
        self.press("Ctrl+a");
        self.write(token);
        self.press("Enter");
    }

    fn call(&mut self, method: &str, params: Value) -> Value {
        self.calls += 1;
        let mut call = json!({"id": self.calls, "method": method});
        call["params"] = params;
        if let Some(session) = &self.session {
            call["sessionId"] = session.clone();
        }
        let commands = self.process.stdin.as_mut().unwrap();
        commands.write_all(format!("{call}\0").as_bytes()).expect("chromium is installed");
        loop {
            let mut bytes = Vec::new();
            self.answers.read_until(0, &mut bytes).unwrap();
            assert_eq!(bytes.pop(), Some(0), "chromium has ended, or is not installed");
            let mut said: Value = serde_json::from_slice(&bytes).unwrap();
            if said["id"] == self.calls {
                return said["result"].take();
            }
            let is_refused = said["params"]["entry"]["source"] == "security";
            if is_refused || said["method"] == "Runtime.exceptionThrown" {
                self.complaints.push(said["params"].to_string());
            }
        }
    }
}

impl Drop for Browser {
    fn drop(&mut self) {
        // It ends with its pipe, and takes its other processes along.
        drop(self.process.stdin.take());
        let _ = self.process.wait();
    }
}
