//! Draws the use of links over time.

use crate::{Mode, Run};
use baton_app::Outcome;
use plotters::prelude::*;

/// Rows of a panel. Of more links it shows a regular sample.
const MAX_ROWS: usize = 32;
const USED: RGBColor = RGBColor(0x00, 0x72, 0xb2);

/// Returns an SVG image with a panel for each run. A row is a link from a leaf to a spine, and darker while it carries more.
pub fn draw(runs: &[(Mode, Run)]) -> Outcome<String> {
    let mut svg = String::new();
    {
        let canvas =
            SVGBackend::with_string(&mut svg, (900, 220 * runs.len() as u32)).into_drawing_area();
        canvas.fill(&WHITE)?;
        for (panel, (mode, run)) in canvas.split_evenly((runs.len(), 1)).iter().zip(runs) {
            let uplinks = &run.link_use[..run.link_use.len() / 2];
            let rows =
                Vec::from_iter(uplinks.iter().step_by(uplinks.len().div_ceil(MAX_ROWS).max(1)));
            let caption = format!("{}: a round takes {:.0} ms", mode.name(), run.mean_round_ms());
            let mut chart = ChartBuilder::on(panel)
                .caption(caption, ("sans-serif", 18))
                .margin(8)
                .x_label_area_size(36)
                .y_label_area_size(44)
                .build_cartesian_2d(0.0..run.drawn_ms, 0..rows.len())?;
            chart
                .configure_mesh()
                .disable_mesh()
                .x_desc("ms")
                .y_desc("uplink")
                .x_label_formatter(&|ms| format!("{ms:.0}"))
                .draw()?;
            for (row, shares) in rows.into_iter().enumerate() {
                let at = |slice: usize| slice as f64 * run.drawn_ms / shares.len() as f64;
                let used = shares.iter().enumerate().filter(|(_, share)| **share > 0.01);
                chart.draw_series(used.map(|(slice, share)| {
                    Rectangle::new(
                        [(at(slice), row), (at(slice + 1), row + 1)],
                        USED.mix(share.min(1.0)).filled(),
                    )
                }))?;
            }
        }
        canvas.present()?;
    }
    Ok(svg)
}
