//! Which lines of a trace are about something: a job, a run, a node, a key, an entry.

use std::collections::BTreeMap;

use crate::layout::Layout;
use crate::names::name;
use crate::world::{Failure, TraceLine};

/// What lines are looked for by.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Subjects(pub Vec<String>);

impl Subjects {
    /// What a violation names: jobs, shards and keys; else nodes and entries; else who stepped.
    pub fn of(layout: &Layout, failure: &Failure) -> Self {
        let is_numbered = |word: &str, prefix: &str| {
            word.strip_prefix(prefix)
                .is_some_and(|rest: &str| rest.starts_with(|c: char| c.is_ascii_digit()))
        };
        let all = || words(&failure.violation.detail);
        let is_work =
            |word: &&str| ["j", "key-", "small-", "aged-"].iter().any(|of| is_numbered(word, of));
        let is_node = |word: &str| layout.hosts().any(|host| name(layout, host.into()) == word);
        let mut named: Vec<String> = all().filter(is_work).map(str::to_owned).collect();
        if named.is_empty() {
            named.extend(
                all().filter(|word| is_node(word) || is_numbered(word, "i")).map(str::to_owned),
            );
        }
        if named.is_empty() {
            named.extend(failure.host.map(|host| name(layout, host.into())));
        }
        named.sort();
        named.dedup();
        Self(named)
    }

    /// Whether a line is at one of them, or names one, a part of one or what one is a part of.
    /// Without subjects every line is. A fault is about everything.
    pub fn are_in(&self, layout: &Layout, line: &TraceLine) -> bool {
        let is_within = |part: &str, whole: &str| {
            part.strip_prefix(whole).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
        };
        let place = name(layout, line.place);
        let mut named = words(&line.text)
            .chain([place.as_str()])
            .map(|word| word.split("/p").next().unwrap_or(word));
        self.0.is_empty()
            || is_fault(line)
            || named
                .any(|word| self.0.iter().any(|one| is_within(word, one) || is_within(one, word)))
    }

    /// The lines about them that say something new: the first and the last of each kind.
    pub fn story<'a>(&self, layout: &Layout, lines: &'a [TraceLine]) -> Vec<&'a TraceLine> {
        let mut kinds: BTreeMap<String, [usize; 2]> = BTreeMap::new();
        for (at, line) in lines.iter().enumerate() {
            let is_echo = ["<- Wake", "<- Durable", "<- Received", "durable "]
                .iter()
                .any(|of| line.text.starts_with(of));
            if line.at > 0 && !is_echo && self.are_in(layout, line) {
                kinds.entry(kind(line)).or_insert([at; 2])[1] = at;
            }
        }
        // Followers append what their leader did.
        let told = kinds.into_values().flat_map(|[first, last]| {
            let entry =
                |at: usize| lines[at].text.split_once("Entry").map(|(_, entry)| entry.get(..30));
            [
                first,
                if entry(first).is_some() && entry(first) == entry(last) { first } else { last },
            ]
        });
        let mut told: Vec<usize> = told.collect();
        told.sort_unstable();
        told.dedup();
        told.into_iter().map(|at| &lines[at]).collect()
    }
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_alphanumeric() && !"/-_".contains(c)).filter(|word| !word.is_empty())
}

/// Whether it tells what was done to a node or to the network, or who leads.
fn is_fault(line: &TraceLine) -> bool {
    let starts = [
        "dies",
        "boots",
        "stands still",
        "goes on",
        "loses",
        "has a damaged",
        "leads",
        "is asked",
        "waits",
    ];
    line.place == crate::ids::Place::NETWORK || starts.iter().any(|of| line.text.starts_with(of))
}

/// What a line says without its numbers: the first names of types in it, and the run it is about.
fn kind(line: &TraceLine) -> String {
    if is_fault(line) {
        return format!("{:?} {} {}", line.place, line.at, line.text);
    }
    let is_chatter = [" Swim(", " Gates(", " Managers("].iter().any(|of| line.text.contains(of));
    let types = words(&line.text).filter(|word| word.starts_with(char::is_uppercase));
    let types: String = types.take(if is_chatter { 1 } else { 6 }).collect();
    let run =
        line.text.split_once('#').filter(|_| !is_chatter).and_then(|(_, rest)| words(rest).next());
    types + run.unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use hyperscale_core::invariant::{Inv, Violation};

    use super::*;
    use crate::ids::Place;

    #[test]
    fn a_story_has_faults_and_what_is_named_and_nothing_thrice() {
        let layout = Layout::new(1, &[(1, 1)]);
        let violation = Violation::new(Inv::IndexOnce, "j3/w0/s0#f5 issued index 7 again");
        let subjects = Subjects::of(&layout, &Failure { violation, at: 9, host: None });
        let permit = "Permit j3/w0/s0#f5";
        let texts =
            ["Begin j3/p0", "Begin j33/p0", "Split j3/w1", permit, permit, "dies", permit, "Swim"];
        let line =
            |(at, text): (u64, &str)| TraceLine { at, place: Place::new(0), text: text.into() };
        let lines: Vec<_> = (1..).zip(texts).map(line).collect();
        let told: Vec<u64> = subjects.story(&layout, &lines).iter().map(|line| line.at).collect();
        assert_eq!(told, [1, 4, 6, 7]);
    }
}
