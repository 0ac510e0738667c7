//! Curves.

use super::canvas::{Area, BACKGROUND, COLOURS, Drawn, FOREGROUND, GRID, shortened, text_style};
use super::scale::{Scale, tick};
use plotters::prelude::*;

/// Curves.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Lines {
    /// The text at the horizontal axis.
    pub x_label: String,
    /// The text at the vertical axis.
    pub y_label: String,
    /// The curves.
    pub series: Vec<Series>,
    /// Whether the horizontal and the vertical axis are linear, not logarithmic.
    pub is_linear: [bool; 2],
    /// Places on the horizontal axis that get a tick, each in the colour of a curve.
    pub ticks: Vec<(f64, usize)>,
    /// Places on the horizontal axis that get a line and a text.
    pub events: Vec<(f64, String)>,
}

/// A curve.
#[derive(Clone, Debug, PartialEq)]
pub struct Series {
    /// Its name in the legend.
    pub name: String,
    /// Its points, in their order.
    pub points: Vec<(f64, f64)>,
}

impl Lines {
    pub(super) fn draw(&self, area: &Area<'_>) -> Drawn {
        let points = || self.series.iter().flat_map(|series| &series.points);
        let x = Scale::over(points().map(|point| point.0), self.is_linear[0]);
        let y = Scale::over(points().map(|point| point.1), self.is_linear[1]);
        // The legend has a row of its own for each three curves, so that it covers no data.
        let (legend, area) = area.split_vertically(self.series.len().div_ceil(3) as u32 * 18);
        let mut chart = ChartBuilder::on(&area)
            .margin(12)
            .x_label_area_size(46)
            .y_label_area_size(64)
            .build_cartesian_2d(x, y)?;
        chart
            .configure_mesh()
            .x_desc(self.x_label.as_str())
            .y_desc(self.y_label.as_str())
            .x_label_formatter(&|x| tick(*x))
            .y_label_formatter(&|y| tick(*y))
            .axis_desc_style(text_style(14))
            .label_style(text_style(13))
            .axis_style(FOREGROUND)
            .bold_line_style(GRID)
            .light_line_style(BACKGROUND.mix(0.0))
            .draw()?;
        for &(at, curve) in &self.ticks {
            let style = COLOURS[curve % COLOURS.len()];
            chart.plotting_area().draw(
                &(EmptyElement::at((at, y.low)) + PathElement::new([(0, 0), (0, -12)], style)),
            )?;
        }
        for (index, (at, text)) in (0..).zip(&self.events) {
            chart
                .plotting_area()
                .draw(&PathElement::new([(*at, y.low), (*at, y.high)], FOREGROUND))?;
            let text = Text::new(text.clone(), (4, 2 + index % 4 * 15), text_style(13));
            chart.plotting_area().draw(&(EmptyElement::at((*at, y.high)) + text))?;
        }
        for (index, (series, colour)) in (0..).zip(self.series.iter().zip(COLOURS.iter().cycle())) {
            // A point without a value interrupts the curve.
            for part in series.points.split(|point| point.1.is_nan()).filter(|it| !it.is_empty()) {
                chart.draw_series(LineSeries::new(part.iter().copied(), colour.stroke_width(2)))?;
            }
            let (x, y) = (76 + index % 3 * 258, 9 + index / 3 * 18);
            legend.draw(&PathElement::new([(x, y), (x + 18, y)], colour.stroke_width(3)))?;
            legend.draw(&Text::new(
                shortened(&series.name, 40),
                (x + 24, y - 6),
                text_style(13),
            ))?;
        }
        Ok(())
    }
}

/// Returns which share of the values is above each, in milliseconds; nothing exceeds the last, which is left out.
pub fn exceedance(values_us: &[u64]) -> Vec<(f64, f64)> {
    let mut sorted = values_us.to_vec();
    sorted.sort_unstable();
    let n = sorted.len() as f64;
    sorted.pop();
    let share = |rank: i32| 1.0 - f64::from(rank) / n;
    sorted.iter().zip(1..).map(|(us, rank)| (*us as f64 / 1_000.0, share(rank))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tail_ends_above_nothing() {
        assert_eq!(exceedance(&[2_000, 1_000]), [(1.0, 0.5)]);
        assert!(exceedance(&[]).is_empty());
    }
}
