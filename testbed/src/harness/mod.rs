//! The harness of `baton-lab`, with what only the testbed needs: released programs, and the output of its verbs.

pub mod output;
pub mod released;

pub use baton_lab::harness::*;
pub use output::Form;
