//! The addresses that one with `{a,b}` or `[1-9]` stands for. Brackets that curl would refuse, as
//! those of `?filter[a]=1`, stand for themselves.

use hyperscale_core::limits::STEPS_MAX;

/// The addresses of a template in curl's order; `None` if they are more than a flow has steps.
pub(super) fn expanded(url: &str) -> Option<Vec<String>> {
    let (mut all, mut rest) = (vec![String::new()], url);
    while let Some(first) = rest.chars().next() {
        let within = |close: char| rest[1..].split_once(close).map(|(within, _)| within);
        let one = |text: &str, length| Some((vec![text.to_owned()], length));
        let found = match (first, rest.as_bytes().get(1)) {
            // Encoded as they will be anyway: after a `$` a brace would open a hole.
            ('\\', Some(sign @ (b'{' | b'}'))) => one(&format!("%{sign:X}"), 2),
            ('\\', Some(b'[' | b']')) => one(&rest[1..2], 2),
            ('$', Some(b'{')) => rest.find('}').and_then(|end| one(&rest[..=end], end + 1)),
            ('{', _) => {
                within('}').map(|of| (of.split(',').map(str::to_owned).collect(), of.len() + 2))
            }
            ('[', _) => within(']').and_then(|of| Some((range(of)?, of.len() + 2))),
            _ => None,
        };
        let (choices, length) = found.unwrap_or_else(|| (vec![first.into()], first.len_utf8()));
        if all.len() * choices.len() > STEPS_MAX {
            return None;
        }
        all = match &choices[..] {
            [only] => all.into_iter().map(|head| head + only).collect(),
            _ => all
                .iter()
                .flat_map(|head| choices.iter().map(move |of| format!("{head}{of}")))
                .collect(),
        };
        rest = &rest[length..];
    }
    Some(all)
}

/// `1-9`, `001-100:10` or `a-f`, as far as one more than is of use.
fn range(text: &str) -> Option<Vec<String>> {
    let (ends, step) = text.split_once(':').unwrap_or((text, "1"));
    let (step, (first, last)) =
        (step.parse().ok().filter(|step| *step > 0)?, ends.split_once('-')?);
    let all: Vec<_> = match (first.as_bytes(), last.as_bytes()) {
        ([first], [last]) if first.is_ascii_alphabetic() && last.is_ascii_alphabetic() => {
            (*first..=*last).step_by(step).map(|letter| char::from(letter).into()).collect()
        }
        _ => {
            let numbers = (first.parse::<u64>().ok()?..=last.parse().ok()?).step_by(step);
            let width = first.len().min(20);
            numbers.take(STEPS_MAX + 1).map(|number| format!("{number:0width$}")).collect()
        }
    };
    (!all.is_empty()).then_some(all)
}
