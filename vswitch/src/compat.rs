//! Former names of public items.

#[doc(hidden)]
pub use crate::{FOREIGN_MASTER as USURPER, Quirks as Habits};

#[doc(hidden)]
impl crate::Switch {
    #[must_use]
    pub fn with_habits(self, quirks: Habits) -> Self {
        self.with_quirks(quirks)
    }

    pub fn set_habits(&mut self, quirks: Habits) {
        self.set_quirks(quirks);
    }

    pub fn be_usurped(&mut self, now: std::time::Duration, out: &mut Vec<crate::Output>) {
        self.connect_foreign_master(now, out);
    }
}
