//! Which gate is asked next. The one that answered, and those that it named, are kept from one
//! command to the next: a gate that is frozen costs time once, and one address is enough to outlive
//! its machine.

use std::fs;
use std::path::PathBuf;

use crate::exit::Exit;
use crate::failure::Failure;

/// URLs without a slash at their end; never none.
#[derive(Clone, Debug)]
pub(super) struct Gates {
    given: Vec<String>,
    all: Vec<String>,
    place: usize,
    /// Where they are kept, a line each.
    memory: Option<PathBuf>,
}

impl Gates {
    pub(super) fn new(
        given: &[String],
        has_token: bool,
        memory: Option<PathBuf>,
    ) -> Result<Self, Failure> {
        let given = given.iter().map(|gate| url(gate, has_token)).collect::<Result<Vec<_>, _>>()?;
        if given.is_empty() {
            return Err(Failure::new(Exit::Usage, "--gate is missing"));
        }
        let kept =
            memory.as_ref().and_then(|path| fs::read_to_string(path).ok()).unwrap_or_default();
        let all = once_each(kept.lines().chain(given.iter().map(String::as_str)));
        Ok(Self { given, all, place: 0, memory })
    }

    pub(super) fn len(&self) -> usize {
        self.all.len()
    }

    pub(super) fn current(&self) -> &str {
        &self.all[self.place]
    }

    /// All, from the current one on.
    pub(super) fn in_turn(&self) -> Vec<String> {
        [&self.all[self.place..], &self.all[..self.place]].concat()
    }

    pub(super) fn pass_over(&mut self) {
        self.place = (self.place + 1) % self.all.len();
    }

    /// The current one has answered, and perhaps named all there are.
    pub(super) fn on_answered(&mut self, named: Option<&str>) {
        // Only a gate that has proved to be one is believed.
        let named = named.filter(|_| self.current().starts_with("https://")).unwrap_or_default();
        let named = named.split(',').filter(|gate| gate.starts_with("https://"));
        let given = self.given.iter().map(String::as_str);
        let all = once_each([self.current()].into_iter().chain(given).chain(named));
        if let Some(path) = self.memory.as_ref().filter(|_| all != self.all) {
            // The next command is only slower without it.
            let _ = path.parent().map(fs::create_dir_all);
            let _ = fs::write(path, all.join("\n"));
        }
        (self.all, self.place) = (all, 0);
    }
}

/// `host`, `host:port` or a URL, as a URL.
fn url(gate: &str, has_token: bool) -> Result<String, Failure> {
    let mut url = gate.trim().trim_end_matches('/').to_owned();
    if has_token && !url.contains("://") {
        url = format!("https://{}", super::access::with_port(&url));
    }
    let parsed = reqwest::Url::parse(&url).ok().filter(reqwest::Url::has_host);
    let message = match parsed.as_ref().map(reqwest::Url::scheme) {
        Some("http") => return Ok(url),
        Some("https") if has_token => return Ok(url),
        Some("https") => {
            format!("{url} takes a token: set HYPERSCALE_TOKEN, see `hyperscale token create`")
        }
        _ => format!("--gate {gate:?} is not an address like https://host:7400"),
    };
    Err(Failure::new(Exit::Usage, message))
}

fn once_each<'a>(gates: impl Iterator<Item = &'a str>) -> Vec<String> {
    let mut all = Vec::new();
    for gate in gates.map(str::to_owned) {
        if !all.contains(&gate) {
            all.push(gate);
        }
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_next_command_begins_with_who_answered_and_knows_whom_that_named() {
        let dir = tempfile::tempdir().unwrap();
        let given = ["frozen".to_owned(), "b:1".to_owned()];
        let new = || Gates::new(&given, true, Some(dir.path().join("of/gates"))).unwrap();
        let mut first = new();
        assert_eq!(first.current(), "https://frozen:7400");
        first.pass_over();
        first.on_answered(Some("https://b:1,https://c:1,http://plain:1"));
        assert_eq!(new().in_turn(), ["https://b:1", "https://frozen:7400", "https://c:1"]);
    }
}
