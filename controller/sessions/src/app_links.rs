//! A session's connections to the node's applications.

use baton_app::protocol::Input;
use baton_registry::Link;
use seat::Obstacle;

/// A session's ways to the applications. It has none if the node has none.
#[derive(Default)]
pub(crate) struct AppLinks {
    /// Copies of the node's links, so that no event takes a lock of the node, and the inputs that are not sent yet.
    pub(crate) links: Vec<(Link, Vec<Input>)>,
    pub(crate) obstacle: Option<(usize, Obstacle)>,
    /// The oldest open question, and for how many ticks it has been that.
    pub(crate) awaited: Option<((usize, u64), u32)>,
}

impl AppLinks {
    pub(crate) fn is_empty(&self) -> bool {
        self.links.is_empty()
    }

    pub(crate) fn push(&mut self, app: usize, input: Input) {
        self.links[app].1.push(input);
    }

    pub(crate) fn send(&mut self) {
        for (link, inputs) in self.links.iter_mut().filter(|(_, inputs)| !inputs.is_empty()) {
            link.send(std::mem::take(inputs));
        }
    }
}
