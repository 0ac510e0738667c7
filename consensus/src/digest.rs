//! A checksum of the state, for comparing replicas.
//!
//! CRC-64/XZ over the encoded state. Nodes that applied the same entries have the same bytes in any release, because the
//! cluster level sets the encoding and all maps are ordered. It detects accidents, but not tampering.

use crc::{CRC_64_XZ, Crc};
use state::Ownership;

/// Returns the digest of a state. It reads the whole state, so compute it only on demand.
pub fn digest(state: &Ownership) -> u64 {
    let encoded = state.to_bytes().expect("a state is made of what postcard encodes");
    crc64(&encoded)
}

pub(crate) fn crc64(bytes: &[u8]) -> u64 {
    static CRC: Crc<u64> = Crc::<u64>::new(&CRC_64_XZ);
    CRC.checksum(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;
    use migration::NodeId;
    use state::{Addresses, Command, Op};

    #[test]
    fn the_check_value_of_the_catalogue() {
        assert_eq!(crc64(b"123456789"), 0x995d_c9bb_df19_39fa);
    }

    #[test]
    fn the_digest_depends_only_on_the_state() {
        let register = |node| {
            let op = Op::Register { node: NodeId(node), boot: 1, addresses: Addresses::default() };
            Command { actor: "test".to_owned(), at_ms: 0, origin: None, op }
        };
        let [mut one, mut other] = [Ownership::default(), Ownership::default()];
        for node in [1, 2, 2] {
            one.apply(register(node));
        }
        other.apply(register(2));
        assert_ne!(digest(&one), digest(&other));
        other.apply(register(1));
        assert_eq!(digest(&one), digest(&other));
        // It must stay the same from version to version, or rolling upgrades look like damage.
        assert_eq!(digest(&Ownership::default()), crc64(&[0; 42]));
    }
}
