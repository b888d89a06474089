//! A comparison in words: for a terminal, and as Markdown for a pull request.

use super::{Change, Comparison, Figure, Row};
use crate::summary::{Sheet, Tone, duration_ms, fitted, percent, several};

impl Comparison {
    /// What the cells of a row are.
    pub(crate) const COLUMNS: [&str; 6] =
        ["figure", "before", "after", "change", "95% within", "is"];

    /// The verdict in a line.
    pub fn headline(&self) -> String {
        let verdict = match self.change {
            Change::Worse => "WORSE than noise explains",
            Change::Better => "BETTER than noise explains",
            Change::Noise => "NO CHANGE beyond noise",
            Change::CannotTell => "CANNOT TELL",
        };
        let [before, after] = self.runs;
        let advice = if before + after < 6 { "; take five a side, in turn" } else { "" };
        format!("{verdict}: {} before, {after} after{advice}", several(before as u64, "run"))
    }

    /// In lines of at most 80 columns.
    pub fn text(&self, color: bool) -> String {
        let mut sheet = Sheet::new(color);
        sheet.gap();
        sheet.marked(self.change.tone(), &self.headline());
        self.warnings.iter().for_each(|one| sheet.line(Tone::Doubtful, &format!("  {one}")));
        sheet.gap();
        let line = |[name, before, after, delta, within, is]: [String; 6]| {
            format!("{} {before:>9} {after:>9} {delta:>7} {within:>17} {is}", fitted(&name, 24))
        };
        sheet.line(Tone::Plain, &line(Self::COLUMNS.map(str::to_owned)));
        self.notable().for_each(|row| sheet.line(row.change.tone(), &line(row.cells())));
        sheet.into_text()
    }

    /// As Markdown.
    pub fn markdown(&self) -> String {
        let line = |cells: [String; 6]| {
            format!("| {} |\n", cells.map(|cell| cell.replace('|', "\\|")).join(" | "))
        };
        let mut text = format!("**{}**\n\n", self.headline());
        text.extend(self.warnings.iter().map(|warning| format!("> {warning}\n\n")));
        text += &line(Self::COLUMNS.map(str::to_owned));
        text += "|---|--:|--:|--:|--:|---|\n";
        text.extend(self.notable().map(|row| line(row.cells())));
        text
    }

    /// The rows of the whole job, and those of steps that changed.
    pub(crate) fn notable(&self) -> impl Iterator<Item = &Row> {
        self.rows.iter().filter(|row| !row.is_step || row.change >= Change::Better)
    }
}

impl Row {
    pub(crate) fn cells(&self) -> [String; 6] {
        let (figure, shown): (_, fn(f64) -> String) = match self.figure {
            Figure::Rate => ("", |rate| format!("{rate:.*}/s", usize::from(rate < 1e4))),
            Figure::Failed => (if self.is_step { " failed" } else { "" }, percent),
            Figure::Med => (" med", duration_ms),
            Figure::P95 => (" p(95)", duration_ms),
            Figure::P99 => (" p(99)", duration_ms),
        };
        // Shares change by points.
        let (unit, digits) = if self.figure == Figure::Failed { ("pt", 2) } else { ("%", 1) };
        let signed = |share: f64| match share.abs() {
            ..0.1 => format!("{:+.digits$}", share * 100.0),
            ..999.0 => format!("{:+.0}", share * 100.0),
            _ => "+∞".to_owned(),
        };
        let within = self.delta.bounds.map(signed).join("..") + unit;
        let is = match self.change {
            Change::Noise => "noise",
            Change::CannotTell => "unclear",
            Change::Better => "better",
            Change::Worse => "worse",
        };
        let ([before, after], delta) = (self.means.map(shown), signed(self.delta.estimate) + unit);
        let name = format!("{}{figure}", self.name);
        [name, before, after, delta, within, is.to_owned()]
    }
}

impl Change {
    pub(crate) const fn tone(self) -> Tone {
        match self {
            Self::Noise => Tone::Plain,
            Self::CannotTell => Tone::Doubtful,
            Self::Better => Tone::Good,
            Self::Worse => Tone::Bad,
        }
    }
}
