//! The plans that people begin with run, and are what their table and the schema say.

use std::fs;
use std::path::Path;

use super::{hyperscale, text};

const FOLDER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/examples");

#[test]
fn every_question_of_the_table_is_answered_by_a_plan_that_runs() {
    let table = fs::read_to_string(Path::new(FOLDER).join("README.md")).unwrap();
    let names = table.lines().filter_map(|line| line.split_once("? | [")?.1.split(']').next());
    let names: Vec<&str> = names.collect();
    assert_eq!(names.len(), 12);
    for name in names {
        let mut command = hyperscale(&["run", "-q", "--summary", "compact", name]);
        command.envs([("DURATION", "1s"), ("STAGES", "1s:50")]);
        let output = command.env_remove("BASE_URL").current_dir(FOLDER).output().unwrap();
        let said = text(&output.stdout) + &text(&output.stderr);
        assert!(output.status.success() && said.starts_with("\n  ✓ "), "{name}: {said}");
        assert!(said.lines().all(|line| line.chars().count() <= 80), "{name}: {said}");
    }
}

#[test]
fn a_new_plan_replaces_none_and_shows_what_it_does() {
    let folder = tempfile::tempdir().unwrap();
    let ran = |args: &[&str]| hyperscale(args).current_dir(&folder).output().unwrap();
    assert!(ran(&["new"]).status.success());
    let path = folder.path().join("plan.yaml");
    let once = ran(&["run", "--once", "plan.yaml"]);
    let said = text(&once.stdout);
    assert_eq!((once.status.code(), said.matches(" sent:\n").count()), (Some(0), 3), "{said}");
    assert!(said.contains("✓ capture $.token: shop-user-1\n"), "{said}");
    fs::write(&path, fs::read_to_string(&path).unwrap().replace(") > 0", ") < 0")).unwrap();
    assert_eq!(ran(&["new"]).status.code(), Some(1));
    let once = ran(&["run", "--once", "plan.yaml"]);
    let said = text(&once.stdout);
    assert!(said.contains("✗ check has items: $.total was 100\n"), "{said}");
    assert_eq!(once.status.code(), Some(1));
}
