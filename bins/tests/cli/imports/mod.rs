//! `import`: what a server receives from the plans that it writes.

mod curl;
mod har;
mod openapi;

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::process::Output;

use serde_json::json;
use tempfile::TempDir;

use super::server::{Request, Server};
use super::{hyperscale, text};

/// A folder in which a plan is imported and run.
struct Desk(TempDir);

impl Desk {
    fn with(files: &[(&str, &str)]) -> Self {
        let folder = tempfile::tempdir().unwrap();
        files.iter().for_each(|(name, text)| fs::write(folder.path().join(name), text).unwrap());
        Self(folder)
    }

    /// `hyperscale` with the words of a line.
    fn ran(&self, line: &str) -> Output {
        let mut command = hyperscale(&Vec::from_iter(line.split(' ')));
        command.env("HYPERSCALE_SECRETS", "secrets").env_remove("BASE_URL");
        command.current_dir(&self.0).output().unwrap()
    }

    /// The plan that an import writes, as `plan.yaml`, and what it says beside it.
    fn import(&self, line: &str) -> (String, String) {
        let output = self.ran(&format!("import {line} --secrets secrets"));
        assert_eq!(output.status.code(), Some(0), "{}", text(&output.stderr));
        self.write("plan.yaml", &text(&output.stdout));
        (text(&output.stdout), text(&output.stderr))
    }

    /// What a server receives from a run of the plan in which nothing fails.
    fn sent(&self, server: &Server, flags: &str) -> Vec<Request> {
        let before = server.requests().len();
        let output = self.ran(format!("run --once plan.yaml {flags}").trim_end());
        let plan = fs::read_to_string(self.0.path().join("plan.yaml")).unwrap();
        assert!(output.status.success(), "{plan}{}{}", text(&output.stdout), text(&output.stderr));
        server.requests().split_off(before)
    }

    fn write(&self, name: &str, text: &str) {
        fs::write(self.0.path().join(name), text).unwrap();
    }

    fn refusal(&self, line: &str) -> (Option<i32>, String) {
        let output = self.ran(line);
        assert_eq!(text(&output.stdout), "");
        (output.status.code(), text(&output.stderr))
    }
}

fn content() -> Server {
    Server::start(|_| (200, String::new(), String::new()))
}

fn lines(requests: &[Request]) -> Vec<String> {
    requests.iter().map(|request| format!("{} {}", request.method, request.path)).collect()
}

#[track_caller]
fn has_all(text: &str, parts: &[&str]) {
    parts.iter().for_each(|part| assert!(text.contains(part), "no `{part}` in\n{text}"));
}

#[track_caller]
fn has_none(text: &str, parts: &[&str]) {
    parts.iter().for_each(|part| assert!(!text.contains(part), "`{part}` in\n{text}"));
}

#[test]
fn the_commands_of_the_readme_work() {
    let server = content();
    let address = &server.address;
    let request = json!({"method": "GET", "url": format!("http://{address}/b?token=t")});
    let har = json!({"log": {"entries": [{"request": request}]}}).to_string();
    let api =
        format!("openapi: 3.1.0\nservers: [url: 'http://{address}']\npaths: {{/c: {{get: {{}}}}}}");
    let copied = format!("curl {address}/a");
    let desk = Desk::with(&[("copied.txt", &copied), ("visit.har", &har), ("api.yaml", &api)]);
    let readme = include_str!("../../../../README.md");
    let block = readme.split("```").find(|block| block.contains("\nhyperscale import ")).unwrap();
    let program = env!("CARGO_BIN_EXE_hyperscale");
    let script = block.trim_start_matches("sh").replace("hyperscale ", &format!("'{program}' "));
    let mut shell = std::process::Command::new("bash");
    let output =
        shell.args(["-ec", &script]).env_remove("BASE_URL").current_dir(&desk.0).output().unwrap();
    assert!(output.status.success(), "{}", text(&output.stderr));
    assert_eq!(lines(&server.requests()), ["GET /b?token=t"]);
    let kept = fs::metadata(desk.0.path().join("secrets/TOKEN")).unwrap();
    assert_eq!(kept.permissions().mode() & 0o777, 0o600);
    let (code, said) = desk.refusal("import curl copied.txt -o visit.yaml");
    assert_eq!(
        (code, said.as_str()),
        (Some(1), "error: visit.yaml is there already: choose another name\n")
    );
}

#[test]
fn what_cannot_be_imported_is_refused_with_its_place() {
    let cases = [
        (
            "curl",
            "ls\ncurl h --haeder a",
            "line 2: `--haeder` is not known: did you mean `--header`?",
        ),
        ("curl", "curl h -d a -F b=c", "line 1: a request has one body"),
        ("curl", "Invoke-WebRequest -Uri h", "there is no `curl` command"),
        (
            "curl",
            "curl ftp://ann:pw@h/",
            "no request to import\n  dropped 1, no address of HTTP: line 1\n",
        ),
        ("har", "{\"log\":\n[}", "no JSON: expected value at line 2 column 2"),
        ("har", "{}", "there is no `log.entries`"),
        ("openapi", "a: b\n c: d", "line 2"),
        ("openapi", "asyncapi: 3.0.0", "neither `openapi: 3.x` nor"),
        ("openapi --tag pest", "swagger: 2.0\npaths: {/a: {get: {tags: [pets]}}}", "mean `pets`?"),
    ];
    for (kind, input, expected) in cases {
        let (code, said) = Desk::with(&[("in", input)]).refusal(&format!("import {kind} in"));
        assert_eq!(code, Some(104), "{said}");
        has_all(&said, &["error: in: ", expected]);
    }
}

#[test]
fn what_no_plan_can_have_is_dropped_and_the_rest_validates() {
    let script = "curl -X CONNECT h/tunnel\ncurl -x socks5://p h/[1-200]\ncurl h/more/[1-60]";
    let desk = Desk::with(&[("in", script)]);
    let (plan, said) = desk.import("curl in");
    has_all(&said, &["256 requests imported", "dropped 4, from here on the plan would be too"]);
    has_all(
        &plan,
        &["(not a method):\n#   CONNECT http://h/tunnel\n", "`socks5://`):\n#   proxy\n"],
    );
    has_all(&plan, &["- get: /more/56\n", "#   GET http://h/more/57\n"]);
    assert!(desk.ran("validate plan.yaml").status.success());
}
