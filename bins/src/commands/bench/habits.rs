//! Flags as users of other load generators type them. What means another thing here is refused
//! with what they mean.

use hyperscale_core::plan::raw::{RawDuration, RawRate};

/// Flags of others that do not exist here, and what does what they do there.
const OTHERS: &[(&str, &str)] = &[
    ("-C", "`-H 'Cookie: ..'`"),
    ("-L", "`-r 10` (curl), or nothing: percentiles are always shown (wrk)"),
    ("-R", "`-q`"),
    ("-X", "`-m` (curl) or `-x` (ab)"),
    ("-Z", "a plan with `data`, see `hyperscale bench --plan`"),
    ("-b", "`-d`"),
    ("-f", "`-D`"),
    ("-i", "`-m HEAD`"),
    ("-j", "`--summary json`"),
    ("-k", "`--insecure` (curl), or nothing: connections are kept open (ab)"),
    ("-o", "`--summary-export FILE`, or `--report FILE`"),
    ("-s", "`-t` for a time-out (ab), or a plan for a script (wrk)"),
    ("-u", "`-c` (k6), `-a` (curl) or `-D FILE -m PUT` (ab)"),
    ("--connect-timeout", "`-t`, which counts from the start of connecting"),
    ("--connections", "`-c`"),
    ("--dump-urls", "`hyperscale ping --rand-regex-url`, which shows one"),
    ("--duration", "`-z`"),
    ("--header", "`-H`"),
    ("--json", "`--summary json`"),
    ("--latency", "nothing: percentiles are always shown"),
    ("--max-repeat", "a count in the pattern, as in `[a-z]{1,8}`"),
    ("--output", "`--summary-export FILE`"),
    ("--output-format", "`--summary`"),
    ("--rate", "`-q`"),
    ("--requests", "`-n`"),
    ("--stats-success-breakdown", "`--summary full`"),
    ("--threads", "`--cores`"),
    ("--timeout", "`-t`"),
    ("--vus", "`-c`"),
];

/// The same of commands that take a plan.
const OF_PLANS: &[(&str, &str)] = &[
    ("-c", "`--vus`"),
    ("-n", "`--iterations`"),
    ("-o", "`--out KIND=WHERE`"),
    ("-s", "`stages` in the plan, which may be `${env.STAGES}`"),
    ("-z", "`--duration`"),
    ("--fail-if-worse", "`--summary-export FILE`, then `hyperscale compare --fail-if-worse`"),
    ("--insecure", "`insecure_skip_tls_verify: true` in the plan"),
    ("--insecure-skip-tls-verify", "`insecure_skip_tls_verify: true` in the plan"),
    ("--json", "`--summary json`"),
    ("--no-summary", "`--summary disabled`"),
    ("--stage", "`stages` in the plan, which may be `${env.STAGES}`"),
    ("--tag", "`tags` in the plan"),
];

/// Words of hey and vegeta, which would be read as a letter and its value: `-disable-keepalive` as
/// a body.
const MISREAD: &[(&str, &str)] = &[
    ("-cpus", "`--cores`"),
    ("-disable-compression", "nothing: none is asked for"),
    ("-disable-keepalive", "`--disable-keepalive`"),
    ("-disable-redirects", "nothing: none are followed without `-r`"),
    ("-duration", "`-z`"),
    ("-h2", "`--http2`"),
    ("-header", "`-H`"),
    ("-host", "`--host`"),
    ("-insecure", "`--insecure`"),
    ("-rate", "`-q`"),
    ("-timeout", "`-t`"),
];

/// What a flag of another program is to one of our commands.
pub(crate) fn meant(command: &str, flag: &str) -> Option<&'static str> {
    match command {
        "bench" | "ping" => find(OTHERS, flag),
        "run" | "submit" => find(OF_PLANS, flag),
        _ => None,
    }
}

/// What is wrong with a command line that would be taken for another.
pub(crate) fn misread(words: &[String]) -> Option<String> {
    words.get(1).filter(|command| ["bench", "ping"].contains(&command.as_str()))?;
    words.iter().filter_map(|word| word.split('=').next()).find_map(|flag| {
        Some(format!("there is no `{flag}`: what others mean by it is {}", find(MISREAD, flag)?))
    })
}

fn find(among: &[(&str, &'static str)], flag: &str) -> Option<&'static str> {
    among.iter().find(|(name, _)| *name == flag).map(|(_, here)| *here)
}

/// The value of `-A`.
pub(crate) fn accept(text: &str) -> Result<String, String> {
    media_type(text, "who asks (ab) is `-a`, the agent (curl) `-H 'User-Agent: ..'`")
}

/// The value of `-T`.
pub(crate) fn content_type(text: &str) -> Result<String, String> {
    media_type(text, "a time-out (wrk) is `-t`")
}

fn media_type(text: &str, others: &str) -> Result<String, String> {
    let wrong = || format!("it is no type like `application/json`; {others}");
    text.contains('/').then(|| text.to_owned()).ok_or_else(wrong)
}

/// The value of `-r`. Browsers follow twenty.
pub(crate) fn redirects(text: &str) -> Result<u8, String> {
    let wrong = || "at most 20 redirects are followed; a rate (bombardier) is `-q`".to_owned();
    text.parse().ok().filter(|count| *count <= 20).ok_or_else(wrong)
}

/// The value of `-p`.
pub(crate) fn streams(text: &str) -> Result<u16, String> {
    let wrong = || "it is no number from 1 to 65535; a file to post (ab) is `-D`".to_owned();
    text.parse().ok().filter(|count| *count > 0).ok_or_else(wrong)
}

/// A number of requests: `200`, `10k`, `1m`.
pub(crate) fn count(text: &str) -> Result<u64, String> {
    let wrong = || format!("`{text}` is not a number of requests, write `200`, `10k` or `1m`");
    let (digits, unit) = match text.char_indices().last() {
        Some((at, 'k' | 'K')) => (&text[..at], 1_000),
        Some((at, 'm' | 'M')) => (&text[..at], 1_000_000),
        _ => (text, 1),
    };
    let count = digits.parse::<u64>().ok().filter(|_| !digits.starts_with('+'));
    count.and_then(|count| count.checked_mul(unit)).ok_or_else(wrong)
}

/// Requests per second, or per what is written.
pub(crate) fn rate(text: &str) -> Result<String, String> {
    let rate: RawRate = text.parse()?;
    if rate.count == 0 {
        return Err("a rate must be above zero".to_owned());
    }
    Ok(if rate.unit.is_none() { format!("{text}/s") } else { text.to_owned() })
}

/// How long a request may take. A number without a unit is as often one of threads (wrk), or says
/// how long the test lasts (ab).
pub(crate) fn timeout(text: &str) -> Result<String, String> {
    let is_bare = text.bytes().all(|b| b.is_ascii_digit());
    let others = "; threads (wrk) are `--cores`, for how long (ab) is `-z`";
    span(text).map_err(|why| if is_bare { why + others } else { why })
}

/// A time with its unit.
pub(crate) fn span(text: &str) -> Result<String, String> {
    let span: RawDuration = text.parse()?;
    if span.0.is_zero() { Err("it must be above zero".to_owned()) } else { Ok(text.to_owned()) }
}

/// Whether a text says how long something takes.
pub(super) fn is_span(text: &str) -> bool {
    text.parse::<RawDuration>().is_ok_and(|span| !span.0.is_zero())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_as_people_type_them() {
        assert_eq!(["7", "10k", "1M"].map(count), [Ok(7), Ok(10_000), Ok(1_000_000)]);
        for text in ["", "k", "1.5k", "-1", "+1", "10x", "99999999999999999999", "é"] {
            assert!(count(text).is_err(), "{text}");
        }
        assert_eq!(rate("100"), Ok("100/s".to_owned()));
        assert_eq!(rate("30/m"), Ok("30/m".to_owned()));
        assert!(rate("0").is_err() && rate("1.5").is_err());
        assert_eq!(span("1.5s"), Ok("1.5s".to_owned()));
        assert!(timeout("4").unwrap_err().ends_with("(ab) is `-z`"));
        assert!(span("0s").is_err());
    }

    #[test]
    fn flags_of_others_are_sorted_and_none_is_ours() {
        assert!(OTHERS.is_sorted_by_key(|(flag, _)| (flag.starts_with("--"), *flag)));
        assert_eq!(meant("bench", "-R"), Some("`-q`"));
        let cli = <crate::args::Cli as clap::CommandFactory>::command();
        for command in ["bench", "run"] {
            for ours in cli.find_subcommand(command).unwrap().get_arguments() {
                let short = ours.get_short().map(|letter| format!("-{letter}"));
                for flag in short.into_iter().chain(ours.get_long().map(|word| format!("--{word}")))
                {
                    assert_eq!(meant(command, &flag), None, "{command} {flag}");
                }
            }
        }
    }
}
