//! The summary as JUnit XML, which CI systems show as tests: one for the job, one for its errors,
//! and one for each threshold. Where thresholds say which errors are bearable, they decide.
//!
//! There is no standard. This has what Jenkins, GitLab and the actions for GitHub read.

use super::document::{Summary, Threshold};

/// A test case, and unless it passed its element with a message.
struct Case {
    name: String,
    verdict: Option<(&'static str, String)>,
}

impl Summary {
    /// As JUnit XML.
    pub fn junit(&self) -> String {
        let thresholds = self.results.thresholds.iter().map(|one| self.case_of(one));
        let cases =
            Vec::from_iter([self.case(), self.case_of_errors()].into_iter().chain(thresholds));
        let verdicts = || cases.iter().filter_map(|case| case.verdict.as_ref());
        let [failures, errors, skipped] = ["failure", "error", "skipped"]
            .map(|element| verdicts().filter(|(of, _)| *of == element).count());
        let (plan, tests, time) = (escaped(&self.config.name), cases.len(), self.config.duration);
        let counts = format!(
            "name=\"{plan}\" tests=\"{tests}\" failures=\"{failures}\" errors=\"{errors}\" \
             time=\"{time:.3}\""
        );
        let began = self.config.times.started_at.as_ref().unwrap_or(&self.metadata.generated_at);
        // Ant's schema allows no zone.
        let began = escaped(began.trim_end_matches('Z'));
        let mut xml = format!(
            "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuites {counts}>\n  \
             <testsuite {counts} skipped=\"{skipped}\" timestamp=\"{began}\">\n"
        );
        for Case { name, verdict } in &cases {
            xml += &format!(r#"    <testcase classname="{plan}" name="{}""#, escaped(name));
            xml += &verdict.as_ref().map_or("/>\n".to_owned(), |(element, why)| {
                let why = escaped(why);
                format!("><{element} message=\"{why}\">{why}</{element}></testcase>\n")
            });
        }
        let text = escaped(&self.compact(false));
        xml + &format!("    <system-out>{text}</system-out>\n  </testsuite>\n</testsuites>\n")
    }

    fn case(&self) -> Case {
        let is_whole = self.status == "completed" && !self.degraded;
        let why = || Vec::from_iter([self.headline().1].into_iter().chain(self.warnings()));
        let verdict = (!is_whole).then(|| ("error", why().join("; ")));
        Case { name: "the job completes, and no load is lost".to_owned(), verdict }
    }

    fn case_of_errors(&self) -> Case {
        let flaws = Some(self.flaws().join(", ")).filter(|flaws| !flaws.is_empty());
        let element = if self.results.thresholds.is_empty() { "failure" } else { "skipped" };
        let name = "nothing fails, and no iteration is dropped".to_owned();
        Case { name, verdict: flaws.map(|flaws| (element, flaws)) }
    }

    fn case_of(&self, threshold: &Threshold) -> Case {
        let element = match threshold.ok {
            Some(true) => None,
            Some(false) => Some("failure"),
            None if threshold.is_open() => Some("error"),
            None => Some("skipped"),
        };
        let miss = self.miss(threshold).map(|miss| format!(", {miss}")).unwrap_or_default();
        let verdict = element.map(|element| (element, threshold.reading() + &miss));
        Case { name: format!("{} {}", threshold.metric, threshold.expression), verdict }
    }
}

/// Targets are quoted, and XML 1.0 has no way to write some characters.
fn escaped(text: &str) -> String {
    let is_illegal =
        |of: char| of.is_control() && of != '\n' || ('\u{fffe}'..='\u{ffff}').contains(&of);
    let text = text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
    text.replace('"', "&quot;").replace(is_illegal, " ")
}
