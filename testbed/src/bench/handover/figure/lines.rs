//! Curves over logarithmic axes.

use super::canvas::{Area, BACKGROUND, COLOURS, Drawn, FOREGROUND, GRID, text_style};
use super::scale::{Scale, tick};
use plotters::prelude::*;

/// Curves.
#[derive(Clone, Debug, PartialEq)]
pub(in super::super) struct Lines {
    pub(super) x_label: String,
    pub(super) y_label: String,
    pub(super) series: Vec<Series>,
}

/// A curve.
#[derive(Clone, Debug, PartialEq)]
pub(in super::super) struct Series {
    pub(super) name: String,
    pub(super) points: Vec<(f64, f64)>,
}

impl Lines {
    pub(super) fn draw(&self, area: &Area<'_>) -> Drawn {
        let points = || self.series.iter().flat_map(|series| &series.points);
        let x = Scale::over(points().map(|point| point.0));
        let y = Scale::over(points().map(|point| point.1));
        let mut chart = ChartBuilder::on(area)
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
        for (series, colour) in self.series.iter().zip(COLOURS.iter().cycle()) {
            let drawn = chart.draw_series(LineSeries::new(
                series.points.iter().copied(),
                colour.stroke_width(2),
            ))?;
            let sample =
                move |(x, y)| PathElement::new([(x, y), (x + 18, y)], colour.stroke_width(3));
            drawn.label(series.name.as_str()).legend(sample);
        }
        chart
            .configure_series_labels()
            .background_style(BACKGROUND)
            .border_style(GRID)
            .label_font(text_style(13))
            .position(SeriesLabelPosition::UpperRight)
            .draw()?;
        Ok(())
    }
}
