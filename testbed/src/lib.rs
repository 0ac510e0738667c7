//! The laboratory: virtual switches behind sockets, an oracle that counts their answers, clusters of real `baton` processes, and
//! faults. What needs neither sockets nor a clock is in `worlds`.

pub mod bench;
pub mod chaos;
pub mod cluster;
pub mod faults;
pub mod fleet;
pub mod load;
pub mod oracle;
pub mod output;
pub mod ports;
pub mod proxy;
pub mod released;
pub mod restart;
pub mod rivals;
pub mod storage;
pub mod storm;
pub mod switches;
pub mod verbs;
pub mod wait;
