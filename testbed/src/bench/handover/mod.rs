//! The experiment on hand-overs: protocols side by side in one run, over real processes and sockets.
//!
//! ```text
//!   study ──> cells ──> plan: batches, each a cluster; in each, every hand-over of every cell, shuffled
//!                         |
//!                       measure: each hand-over with its delays, on the experiments' runner
//!                         |
//!                       samples ──> summaries, savings, cost beyond processing ──> table, JSON, figures
//! ```
//!
//! The hand-overs of a batch are shuffled by a seed, so drift affects all cells alike. Cells, plans, statistics, tables and
//! figures use no clock or socket.

pub mod cell;
mod crash;
pub mod draw;
pub mod figure;
pub mod floor;
mod measure;
pub mod outcome;
pub mod plan;
pub mod run;
pub mod sample;
pub mod study;
pub mod table;
mod virtual_time;

pub use baton_lab::preparation;
pub use cell::{Cell, Choice, Conditions, Delays, Glitch, Stall};
pub use outcome::{Measured, Outcome};
pub use run::{Request, run};
pub use study::Study;
