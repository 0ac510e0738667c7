//! Figures as SVG: curves, bars, intervals and heat maps.
//!
//! The colours are few and fixed, so one style sheet gives a dark theme. Every figure has a caption.

mod bars;
mod canvas;
mod heat;
mod intervals;
mod lines;
mod scale;

pub use bars::Bars;
pub use heat::Heat;
pub use intervals::{Interval, Intervals};
pub use lines::{Lines, Series, exceedance};

use serde::Serialize;
use std::fs;
use std::io;
use std::path::Path;

/// A drawn figure.
#[derive(Clone, Debug, Serialize)]
pub struct Figure {
    /// Its file's name, without the ending.
    pub name: String,
    /// What is shown, in a sentence or two.
    pub caption: String,
    /// The drawing.
    #[serde(skip)]
    pub svg: String,
}

/// The kind of a plot, with its data.
#[derive(Clone, Debug, PartialEq)]
pub enum Plot {
    /// Curves.
    Lines(Lines),
    /// Stacked bars.
    Bars(Bars),
    /// Estimates with their confidence intervals.
    Intervals(Intervals),
    /// A grid of numbers.
    Heat(Heat),
}

/// A plot with its title and caption.
#[derive(Clone, Debug, PartialEq)]
pub struct Spec {
    /// Its file's name, without the ending.
    pub name: String,
    /// The line above it.
    pub title: String,
    /// The text below it.
    pub caption: String,
    /// What it shows.
    pub plot: Plot,
}

impl Spec {
    /// Draws it.
    pub fn draw(self) -> Figure {
        let Self { name, title, caption, plot } = self;
        let svg = canvas::draw(&title, &caption, |area| match &plot {
            Plot::Lines(lines) => lines.draw(area),
            Plot::Bars(bars) => bars.draw(area),
            Plot::Intervals(intervals) => intervals.draw(area),
            Plot::Heat(heat) => heat.draw(area),
        });
        Figure { name, caption, svg }
    }
}

/// Writes figures into a directory, which is made if need be.
pub fn save(figures: &[Figure], directory: &Path) -> io::Result<()> {
    fs::create_dir_all(directory)?;
    let path = |figure: &Figure| directory.join(format!("{}.svg", figure.name));
    figures.iter().try_for_each(|figure| fs::write(path(figure), &figure.svg))
}
