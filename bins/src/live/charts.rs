//! Rate, percentiles and errors over time. Percentiles of workflows cannot be added up, so each
//! workflow has lines of its own.

use hyperscale_runtime::api::stats::Window;
use hyperscale_runtime::api::view::Workflow;
use hyperscale_runtime::summary::{duration_ms, seconds};
use ratatui::Frame;
use ratatui::layout::{Constraint, Layout, Rect};
use ratatui::style::{Color, Style, Stylize as _};
use ratatui::symbols::Marker;
use ratatui::text::Line;
use ratatui::widgets::{Axis, Block, Chart, Dataset, GraphType};

use super::board::Board;

/// Of workflows, in turn. Red is for what is wrong.
pub(super) const COLORS: [Color; 5] =
    [Color::Cyan, Color::Yellow, Color::Magenta, Color::Green, Color::Blue];

type Curve = (Color, Vec<(f64, f64)>);

/// Draws all three, of some workflows with their colors.
pub(super) fn draw(frame: &mut Frame<'_>, area: Rect, board: &Board, of: &[(&Workflow, Color)]) {
    let curves = |color: Option<Color>, value: fn(&Window) -> Option<f64>| -> Vec<Curve> {
        let points = |of| board.windows(of).filter_map(|(at, window)| Some((at, value(window)?)));
        of.iter()
            .map(|(workflow, own)| (color.unwrap_or(*own), points(workflow).collect()))
            .collect()
    };
    let [rate, times, errors] = Layout::horizontal([Constraint::Fill(1); 3]).areas(area);
    let count = |value| if value < 1e4 { format!("{value}") } else { format!("{}k", value / 1e3) };
    frame.render_widget(
        chart(" requests/s ".into(), &curves(None, |of| Some(of.rate)), count),
        rate,
    );
    let (title, percentiles) = if of.len() == 1 {
        let all = [
            curves(Some(Color::Magenta), |of| of.p99),
            curves(Some(Color::Yellow), |of| of.p95),
            curves(Some(Color::Green), |of| of.p50),
        ];
        (vec![" med ".green(), "p(95) ".yellow(), "p(99) ".magenta()].into(), all.concat())
    } else {
        (" duration p(95) ".into(), curves(None, |of| of.p95))
    };
    frame.render_widget(chart(title, &percentiles, duration_ms), times);
    let mut wrong = curves(Some(Color::Yellow), |of| Some(of.dropped as f64 / of.seconds()));
    wrong.extend(curves(Some(Color::Red), |of| Some(of.failed as f64 / of.seconds())));
    for (color, _) in wrong.iter_mut().filter(|(_, points)| points.iter().all(|at| at.1 == 0.0)) {
        *color = Color::DarkGray;
    }
    let title = vec![" failed/s ".red(), "dropped/s ".yellow()];
    frame.render_widget(chart(title.into(), &wrong, count), errors);
}

fn chart<'a>(title: Line<'a>, curves: &'a [Curve], shown: fn(f64) -> String) -> Chart<'a> {
    let points = || curves.iter().flat_map(|(_, points)| points);
    let from = points().map(|point| point.0).reduce(f64::min).unwrap_or(0.0).floor();
    let until = points().map(|point| point.0).fold(from + 9.0, f64::max).ceil();
    let top = round_above(points().map(|point| point.1).fold(0.0, f64::max));
    let lines = curves.iter().map(|(color, points)| {
        Dataset::default()
            .marker(Marker::Braille)
            .graph_type(GraphType::Line)
            .fg(*color)
            .data(points)
    });
    let dim = Style::new().dark_gray();
    Chart::new(lines.collect())
        .block(Block::bordered().border_style(dim).title_style(Color::Reset).title(title))
        .x_axis(Axis::default().style(dim).bounds([from, until]).labels([from, until].map(seconds)))
        .y_axis(Axis::default().style(dim).bounds([0.0, top]).labels(["0".to_owned(), shown(top)]))
}

/// The next number of one digit and zeros: an axis that follows every value never stands still.
fn round_above(value: f64) -> f64 {
    if value <= 0.0 {
        return 1.0;
    }
    let unit = 10_f64.powf(value.log10().floor());
    (((value / unit).floor() + 1.0) * unit * 1e6).round() / 1e6
}
