//! What people get wrong most often is answered with its place and its fix: `mistakes.txt`.

use std::fs;

use super::{hyperscale, text};

const LIST: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/cli/mistakes.txt");

const GOOD: &str = "base_url: http://127.0.0.1:9
workflows:
  shop:
    executor: constant-vus
    vus: 10
    duration: 30s
    flow:
      - get: /items
        capture: {id: $.id}
      - think: 1s
      - post: /cart/${id}
        expect: {status: 201}
thresholds:
  http_req_duration: [p(95)<500]
";

/// What the program says to a line of the list; nothing to one that is no mistake.
fn answer(line: &str) -> Option<String> {
    let (plan, words, code) = match line.split_at_checked(2)? {
        ("$ ", words) => (GOOD.to_owned(), words, None),
        ("~ ", change) => {
            let change = change.replace("\\n", "\n").replace("\\t", "\t");
            let (good, bad) = change.split_once(" => ").unwrap();
            (GOOD.replacen(good, bad, 1), "validate plan.yaml", Some(104))
        }
        _ => return None,
    };
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("plan.yaml"), plan).unwrap();
    let output = hyperscale(&[]).args(words.split(' ')).current_dir(&folder).output().unwrap();
    let said = text(&output.stderr);
    assert!(!output.status.success(), "{line}: {said}");
    if code.is_some() {
        assert!(output.status.code() == code && said.contains("--> plan.yaml:"), "{line}: {said}");
    }
    Some(format!("{line}\n{}\n\n", said.split("\n\n").next().unwrap().trim_end()))
}

/// With `BLESS` set the answers are written, so that a wanted change is reviewed as a diff.
#[test]
fn every_mistake_has_its_answer() {
    let list = fs::read_to_string(LIST).unwrap();
    let answers: Vec<String> = list.lines().filter_map(answer).collect();
    assert!(answers.len() >= 30);
    if std::env::var_os("BLESS").is_some() {
        let head = list.lines().next().unwrap();
        return fs::write(LIST, format!("{head}\n\n{}", answers.concat())).unwrap();
    }
    answers.iter().for_each(|answer| assert!(list.contains(answer), "{answer}"));
}
