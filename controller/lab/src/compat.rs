//! The names that release 0.2 had in `testbed`.

#![allow(missing_docs)]

use crate::harness::switches::{Counters, WriteRecord};
use crate::harness::{Ledger, VirtualSwitch};

#[doc(hidden)]
impl VirtualSwitch {
    pub fn deeds(&self, controller: u64) -> Counters {
        self.counters(controller)
    }
    pub fn set_habits(&self, quirks: vswitch::Quirks) {
        self.set_quirks(quirks);
    }

    pub fn be_usurped(&self) {
        self.connect_foreign_master();
    }

    pub fn chronicle(&self) -> Vec<WriteRecord> {
        self.write_log()
    }
    pub fn open_books(&self) -> Ledger {
        self.reset_ledger()
    }
    pub async fn calm_down(&self, quiet: std::time::Duration) {
        self.quiesce(quiet).await
    }
}
