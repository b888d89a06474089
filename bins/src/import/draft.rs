//! What a reader has made of its input, and how that becomes a plan that validates.

use std::path::Path;

use hyperscale_core::limits::STEPS_ALL_MAX;
use hyperscale_core::plan::Plan;
use hyperscale_runtime::plan_text;

use super::body::{Body, Content};
use super::json::Json;
use super::request::Request;
use super::secrets::Secrets;
use super::sheet::Sheet;
use super::template::{Piece, line, mapped, recorded};

#[derive(Default)]
pub(super) struct Draft {
    /// The name of the file that it came from.
    pub(super) source: Option<String>,
    pub(super) requests: Vec<Request>,
    /// The requests were made, in this order and by one user: they belong into one flow, and their
    /// values are real.
    pub(super) is_recorded: bool,
    /// Fields at the top of the plan.
    pub(super) options: Vec<(&'static str, Json)>,
    /// What whoever runs the plan has to know.
    pub(super) notes: Vec<String>,
    pub(super) dropped: Vec<Dropped>,
    pub(super) secrets: Secrets,
}

/// All that is not in the plan for one reason.
pub(super) struct Dropped {
    pub(super) why: String,
    /// Each with how often.
    pub(super) what: Vec<(String, usize)>,
}

impl Draft {
    /// Lists something as dropped. Neither text may have a credential that no request has.
    pub(super) fn drop(&mut self, why: &str, what: &str) {
        let at = self.dropped.iter().position(|of| of.why == why).unwrap_or_else(|| {
            self.dropped.push(Dropped { why: why.to_owned(), what: Vec::new() });
            self.dropped.len() - 1
        });
        let all = &mut self.dropped[at].what;
        match all.iter_mut().find(|(known, _)| known == what) {
            Some((_, count)) => *count += 1,
            None => all.push((what.to_owned(), 1)),
        }
    }

    pub(super) fn note(&mut self, note: String) {
        if !self.notes.contains(&note) {
            self.notes.push(note);
        }
    }

    /// Gives the plan an option. It has each once: lists and maps grow, else the first stays.
    pub(super) fn set(&mut self, name: &'static str, value: Json) {
        match (self.options.iter_mut().find(|(known, _)| *known == name), value) {
            (None, value) => self.options.push((name, value)),
            (Some((_, Json::List(all))), Json::List(mut more)) => {
                more.retain(|item| !all.contains(item));
                all.extend(more);
            }
            (Some((_, Json::Map(all))), Json::Map(more))
                if more.iter().all(|one| all.iter().all(|known| known.0 != one.0)) =>
            {
                all.extend(more);
            }
            (Some((_, all)), more) => {
                let is_part = more.members().first().is_some_and(|one| all.members().contains(one));
                if *all != more && !is_part {
                    self.drop("a plan has one value of it, the first", name);
                }
            }
        }
    }

    /// The text of the plan, which is valid in `folder`.
    ///
    /// # Errors
    /// No request is left, with what became of them.
    pub(super) fn finish(&mut self, folder: &Path) -> Result<String, String> {
        self.cut(STEPS_ALL_MAX, &format!("a plan has at most {STEPS_ALL_MAX} requests"));
        self.hide();
        self.sift(folder);
        let whole = |count| checked(Sheet::new(&self.requests[..count], self), folder);
        if let Err(mut why) = whole(self.requests.len()) {
            // Each request is valid alone, so a limit of all together is exceeded: halving finds
            // the most that keep all limits.
            let (mut good, mut bad) = (0, self.requests.len());
            while good + 1 < bad {
                let middle = good.midpoint(bad);
                match whole(middle) {
                    Ok(_) => good = middle,
                    Err(nearer) => (bad, why) = (middle, nearer),
                }
            }
            self.cut(good, &format!("from here on the plan would be too large ({why})"));
        }
        for Dropped { what, .. } in &mut self.dropped {
            what.iter_mut().for_each(|(what, _)| *what = self.secrets.masked(what));
        }
        if self.requests.is_empty() {
            let reasons = self.reasons().map(|line| format!("\n  {line}"));
            return Err(format!("there is no request to import{}", String::from_iter(reasons)));
        }
        let plan = checked(Sheet::new(&self.requests, self), folder)?;
        let used = plan.secrets();
        self.secrets.retain(&|name| used.contains(name));
        // Whoever points a plan at a staging system must not load production with the rest of it.
        let others = Sheet::new(&self.requests, self).other_bases();
        let others = Vec::from_iter(others.into_iter().filter(|base| recorded(base).is_some()));
        if !others.is_empty() {
            self.note(format!("whatever `BASE_URL` is, requests also go to {}", others.join(", ")));
        }
        Ok(Sheet::new(&self.requests, self).with_comments())
    }

    /// Lines for whoever imports; `kept` is the folder that the secrets were written to.
    pub(super) fn report(&self, kept: Option<&Path>) -> Vec<String> {
        let count = self.requests.len();
        let mut lines =
            vec![format!("{count} request{} imported", if count == 1 { "" } else { "s" })];
        lines.extend(self.reasons());
        lines.extend(self.notes.iter().map(|note| format!("note: {}", line(note))));
        let guesses: usize = self.requests.iter().map(|of| of.captures.len()).sum();
        if guesses > 0 {
            lines.push(format!("note: {guesses} guessed `capture` to look at, in comments"));
        }
        let names = |is_known: bool| {
            let all = self.secrets.all().iter().filter(|of| of.value.is_some() == is_known);
            Some(Vec::from_iter(all.map(|of| of.name.as_str())).join(", "))
                .filter(|of| !of.is_empty())
        };
        lines.extend(names(true).map(|names| match kept {
            Some(folder) => {
                format!("secrets: {names}; run it with HYPERSCALE_SECRETS={}", folder.display())
            }
            None => {
                format!("secrets: {names}; `--secrets FOLDER` keeps the values that were found")
            }
        }));
        lines.extend(
            names(false).map(|of| format!("secrets to give as HYPERSCALE_SECRET_NAME: {of}")),
        );
        lines
    }

    /// A line for each reason to drop something.
    fn reasons(&self) -> impl Iterator<Item = String> {
        self.dropped.iter().map(|Dropped { why, what }| {
            let count: usize = what.iter().map(|(_, count)| count).sum();
            let first: String = what[0].0.chars().take(80).collect();
            let more = if what.len() > 1 { ", .." } else { "" };
            line(&format!("dropped {count}, {why}: {first}{more}"))
        })
    }

    fn cut(&mut self, count: usize, why: &str) {
        for request in self.requests.split_off(count.min(self.requests.len())) {
            self.drop(why, &request.title());
        }
    }

    fn hide(&mut self) {
        self.requests.iter_mut().for_each(|request| self.secrets.hide(request));
        let mut variables = Vec::new();
        for request in &mut self.requests {
            request.base = with_defaults(&request.base, true, &mut variables);
            request.each_text(&mut |_, _, text| *text = with_defaults(text, false, &mut variables));
            // Examples of an API repeat each other without being the same thing.
            if self.is_recorded {
                request.each_text(&mut |_, _, text| *text = self.secrets.without(text));
                let title = request.moment.page.iter_mut().map(|(_, title)| title);
                title.chain(&mut request.notes).for_each(|of| *of = self.secrets.masked(of));
            }
        }
        for name in variables {
            self.note(format!("`${name}` is taken from the environment, or from `-e {name}=..`"));
        }
    }

    /// Drops each request and each option that no plan can have.
    fn sift(&mut self, folder: &Path) {
        let mut trial = Self::default();
        for request in std::mem::take(&mut self.requests) {
            if let Some(Body::Parts(parts)) = &request.body {
                let empty = Content::Text(String::new());
                let is_named =
                    |name: &Option<String>| name.as_ref().is_some_and(|of| !of.is_empty());
                for part in parts.iter().filter(|of| is_named(&of.filename) && of.content == empty)
                {
                    let why =
                        "the content of a file is not known: write `file: PATH` for its `text`";
                    self.drop(why, &format!("`{}` of {}", part.name, request.title()));
                }
            }
            match checked(Sheet::new(std::slice::from_ref(&request), &trial), folder) {
                Ok(_) => self.requests.push(request),
                Err(why) => self.drop(&format!("no plan can have it ({why})"), &request.title()),
            }
        }
        for option in std::mem::take(&mut self.options) {
            let name = option.0;
            trial.options.push(option);
            let first = Sheet::new(self.requests.get(..1).unwrap_or_default(), &trial);
            if let Some(why) = checked(first, folder).err().filter(|_| !self.requests.is_empty()) {
                trial.options.pop();
                self.drop(&format!("no plan can have it ({why})"), name);
            }
        }
        self.options = trial.options;
    }
}

fn checked(sheet: Sheet<'_>, folder: &Path) -> Result<Plan, String> {
    let opened = plan_text::open_text(&sheet.text(), folder, "import");
    opened.map(|opened| opened.plan).map_err(|error| error.message)
}

/// Gives every `${env.NAME}` a value with which the plan validates, and adds it to `names`.
fn with_defaults(template: &str, is_base: bool, names: &mut Vec<String>) -> String {
    let mut before = String::new();
    mapped(template, &mut |piece| {
        let name = match piece {
            Piece::Hole(hole) => hole.strip_prefix("env.")?,
            Piece::Text(text) => {
                before.push_str(text);
                return None;
            }
        };
        names.push(name.to_owned());
        let default = match before.chars().last() {
            None if is_base => "http://localhost",
            Some(':') if is_base => "8080",
            _ => name,
        };
        before.push('}');
        Some(format!("${{env.{name}:-{default}}}"))
    })
}
