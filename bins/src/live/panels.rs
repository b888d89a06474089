//! The live view from top to bottom: where the job stands, charts, steps, thresholds beside who
//! makes the load, keys.

use std::cmp::Reverse;

use hyperscale_runtime::api::view::{Datacenter, Job, Step, Workflow};
use hyperscale_runtime::summary::{
    Threshold, Tone, duration_ms, fitted, seconds, several, trend_of,
};
use ratatui::Frame;
use ratatui::layout::Constraint::{Fill, Length};
use ratatui::layout::{Layout, Rect};
use ratatui::style::{Color, Stylize as _};
use ratatui::text::{Line, Span};
use ratatui::widgets::{Block, Paragraph};

use super::board::Board;
use super::charts::{self, COLORS};
use super::keys::{Choices, Mode, Order};
use crate::commands::remote::standing;

/// Rows that a chart needs to say anything, with its frame.
const CHART_ROWS_MIN: u16 = 7;

/// Draws all of it. Scrolling beyond the last step is taken back.
pub(super) fn draw(frame: &mut Frame<'_>, board: &Board, choices: &mut Choices) {
    let Some(job) = board.job() else { return };
    let mut workflows: Vec<_> = job.workflows.iter().zip(COLORS.into_iter().cycle()).collect();
    if let Some(chosen) = (choices.workflow % (workflows.len() + 1)).checked_sub(1) {
        workflows = vec![workflows[chosen]];
    }
    let all = frame.area();
    let head = head(board, job, all.width.into());
    let (thresholds, load) = (thresholds(job), load(board, &workflows));
    let steps = steps(job, &workflows, choices);
    let rows = |lines: usize, most: u16| u16::try_from(lines).unwrap_or(most).min(most);
    let heights = [
        Length(rows(head.len(), 4)),
        Fill(1),
        Length(rows(steps.len() + 1, all.height / 3)),
        Length(rows(thresholds.len().max(load.len()) + 2, all.height / 4)),
        Length(1),
    ];
    let [top, middle, table, bottom, last] = Layout::vertical(heights).areas(all);
    frame.render_widget(Paragraph::new(head), top);
    if middle.height >= CHART_ROWS_MIN {
        charts::draw(frame, middle, board, &workflows);
    }
    frame.render_widget(step_table(&steps, table, choices), table);
    let widths = [Fill(if thresholds.is_empty() { 0 } else { 6 }), Fill(5)];
    let [left, right] = Layout::horizontal(widths).areas(bottom);
    frame.render_widget(framed("thresholds so far", thresholds, left), left);
    frame.render_widget(framed("load", load, right), right);
    frame.render_widget(keys(choices, board.datacenters.is_empty()), last);
}

fn head(board: &Board, job: &Job, columns: usize) -> Vec<Line<'static>> {
    let (share, left) = board.progress();
    let name = format!(" {} ", fitted(&job.name, columns / 3).trim_end());
    let status = standing(&job.status, job.position);
    let stands = format!("{} {status} {} ", job.id, seconds(board.elapsed.floor()));
    let mut first = Line::from(vec![name.bold(), stands.into()]);
    let bar = columns.saturating_sub(first.width() + left.len() + 2);
    let done = ((bar as f64 * share) as usize).min(bar);
    first.extend(["━".repeat(done).green(), "─".repeat(bar - done).dark_gray()]);
    first.push_span(format!(" {left}"));
    let alarms = board.alarms().into_iter().map(|alarm| format!(" {alarm} ").red().bold());
    let figures = board.figures().into_iter().map(|figure| format!(" {figure} ").into());
    let mut lines = vec![first, alarms.chain(figures).collect()];
    let reason = Some(&job.reason).filter(|reason| !reason.is_empty());
    lines.extend(reason.map(|reason| format!(" {reason}").yellow().into()));
    let failed = |of: &&Workflow| of.steps.iter().map(|step| step.failed).sum::<u64>();
    let cause = job.workflows.iter().max_by_key(failed).and_then(|of| of.cause.as_ref());
    lines.extend(cause.map(|cause| format!(" mostly {cause}").red().into()));
    lines
}

/// The steps that were asked for, in their order, with their names and colors.
fn steps<'a>(
    job: &Job,
    workflows: &[(&'a Workflow, Color)],
    choices: &Choices,
) -> Vec<(String, Color, &'a Step)> {
    let all = workflows.iter().flat_map(|(workflow, color)| {
        let of =
            if job.workflows.len() > 1 { format!("{}/", workflow.name) } else { String::new() };
        workflow.steps.iter().map(move |step| (format!("{of}{}", step.name), *color, step))
    });
    let mut all: Vec<_> = all.filter(|of| of.0.to_lowercase().contains(&choices.filter)).collect();
    all.sort_by_key(|(.., step)| {
        Reverse(match choices.order {
            Order::Plan => 0,
            Order::Slowest => (step.p95.unwrap_or(0.0) * 1e3) as u64,
            Order::Failed => step.failed,
            Order::Requests => step.requests,
        })
    });
    all
}

fn step_table(
    steps: &[(String, Color, &Step)],
    area: Rect,
    choices: &mut Choices,
) -> Paragraph<'static> {
    const CELL: usize = 10;
    let room = usize::from(area.height).saturating_sub(1);
    choices.scrolled = choices.scrolled.min(steps.len().saturating_sub(room));
    let columns = usize::from(area.width).saturating_sub(5 * CELL + 2).max(CELL);
    let name = |text: &str| Span::from(format!(" {}", fitted(text, columns)));
    let cell = |text: String| Span::from(format!("{text:>CELL$}"));
    let title = match steps.len() {
        all if all > room => {
            format!("steps {}-{} of {all} ↑↓", choices.scrolled + 1, choices.scrolled + room)
        }
        _ => "steps, since the start".to_owned(),
    };
    let heads = [
        ("requests", Some(Order::Requests)),
        ("failed", Some(Order::Failed)),
        ("med", None),
        ("p(95)", Some(Order::Slowest)),
        ("p(99)", None),
    ];
    let mark = |order| if order == Some(choices.order) { "▼" } else { "" };
    let heads = heads.map(|(head, order)| cell(format!("{}{head}", mark(order))));
    let mut lines = vec![Line::from_iter([name(&title)].into_iter().chain(heads)).bold()];
    for (text, color, step) in steps.iter().skip(choices.scrolled).take(room) {
        let [requests, failed] = [step.requests, step.failed].map(|count| cell(count.to_string()));
        let failed = if step.failed > 0 { failed.red() } else { failed };
        let times =
            [step.p50, step.p95, step.p99].map(|ms| cell(ms.map(duration_ms).unwrap_or_default()));
        lines.push([name(text).fg(*color), requests, failed].into_iter().chain(times).collect());
    }
    Paragraph::new(lines)
}

/// Those that do not hold come first.
fn thresholds(job: &Job) -> Vec<Line<'static>> {
    let line = |one: &Threshold| {
        // A count that is to be reached has time until the end.
        let grows = one.expression.starts_with("count") && !one.expression.contains('<');
        let is_early = one.observed.is_none() || grows && !one.expression.ends_with("=0");
        let (tone, color) = match one.tone() {
            Tone::Good => (Tone::Good, Color::Green),
            Tone::Bad if !is_early => (Tone::Bad, Color::Red),
            _ => (Tone::Plain, Color::Reset),
        };
        let reading = one.reading();
        let value = reading.split(['=', ' ']).nth(1).filter(|_| one.observed.is_some());
        let (mark, value) = (tone.mark(), value.unwrap_or_default());
        let text = format!("{mark} {value:>8} {} {}", one.expression, one.metric);
        (tone != Tone::Bad, Line::from(text.fg(color)))
    };
    let mut lines: Vec<_> = job.thresholds.iter().map(line).collect();
    lines.sort_by_key(|(is_well, _)| *is_well);
    lines.into_iter().map(|(_, line)| line).collect()
}

fn load(board: &Board, workflows: &[(&Workflow, Color)]) -> Vec<Line<'static>> {
    let datacenters = board.datacenters.iter().map(|of| {
        let Datacenter { name, class, workers, busy_per_mille, .. } = of;
        let workers = several((*workers).into(), "worker");
        let text = format!("{name} {class}, {workers}, {}% busy", busy_per_mille / 10);
        Line::from(text.fg(if class == "healthy" { Color::Reset } else { Color::Yellow }))
    });
    let mut workflows = workflows.to_vec();
    workflows.sort_by_key(|(of, _)| of.status != "running");
    let workflows = workflows.into_iter().map(|(of, color)| {
        let mut line = Line::from(format!("{} ", of.name).fg(color));
        if of.status != "running" {
            return line + Span::from(of.status.clone());
        }
        line.push_span(format!("{} VUs", of.vus));
        if of.shards_live < of.shards {
            line.push_span(format!(", {} of {} shards", of.shards_live, of.shards).yellow());
        }
        let lag = trend_of(&of.metrics, "iteration_start_lag");
        line.extend(lag.map(|lag| format!(", start lag {}", duration_ms(lag.p99)).into()));
        line
    });
    datacenters.chain(workflows).collect()
}

fn framed(title: &str, lines: Vec<Line<'static>>, area: Rect) -> Paragraph<'static> {
    let title = match lines.len().saturating_sub(area.height.saturating_sub(2).into()) {
        0 => format!(" {title} "),
        more => format!(" {title} (and {more} more) "),
    };
    let frame = Block::bordered().border_style(Color::DarkGray).title_style(Color::Reset);
    Paragraph::new(lines).block(frame.title(title))
}

fn keys(choices: &Choices, is_local: bool) -> Line<'static> {
    let filter = format!("filter {}", choices.filter);
    let keys = match choices.mode {
        Mode::Confirming => vec![("y", "cancels the job"), ("any other key", "lets it go on")],
        Mode::Typing => vec![("/", &*filter), ("enter", "keeps it"), ("esc", "clears it")],
        Mode::Looking if choices.is_paused => vec![("p", "PAUSED view; the load goes on")],
        Mode::Looking => vec![
            ("q", if is_local { "stop" } else { "leave" }),
            ("c", "cancel"),
            ("p", "pause view"),
            ("s", "sort"),
            ("w", "workflow"),
            ("/", &filter),
        ],
    };
    let told = |(key, does): (&str, &str)| [format!(" {key} ").bold(), format!("{does} ").into()];
    keys.into_iter().flat_map(told).collect()
}
