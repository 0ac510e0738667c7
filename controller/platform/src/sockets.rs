//! Who is at the client's end of a TCP connection within this machine.

use rustix::net::{AddressFamily, Protocol, SocketType, socket};
use std::fs;
use std::net::{IpAddr, SocketAddr};

/// What the kernel knows of a socket that a process has open.
struct OpenSocket {
    user: u32,
    inode: u32,
}

/// Returns the user whose open TCP socket connects `client` to `server`, if it is on this machine.
pub fn connection_user(client: SocketAddr, server: SocketAddr) -> Option<u32> {
    // A kernel may lack the module `tcp_diag`. Its tables always work, and take milliseconds to read.
    open_socket(client, server).map(|it| it.user).or_else(|| user_in_tables(client, server))
}

/// Returns the number that such a socket has in the links of `/proc/PID/fd`.
pub fn socket_inode(client: SocketAddr, server: SocketAddr) -> Option<u32> {
    open_socket(client, server).map(|it| it.inode)
}

/// Looks a socket up with sock_diag(7).
fn open_socket(client: SocketAddr, server: SocketAddr) -> Option<OpenSocket> {
    const AF_NETLINK: AddressFamily = AddressFamily::from_raw(16);
    const NETLINK_SOCK_DIAG: u32 = 4;
    const SOCK_DIAG_BY_FAMILY: [u8; 2] = 20_u16.to_ne_bytes();
    let family = if client.is_ipv4() { 2 } else { 10 };
    let ports = [client, server].map(|end| end.port().to_be_bytes()).concat();
    let [from, to] = [client, server].map(|end| {
        let mut address = octets(end.ip());
        address.resize(16, 0);
        address
    });
    #[rustfmt::skip]
    let request: &[&[u8]] = &[
        &72_u32.to_ne_bytes(), &SOCK_DIAG_BY_FAMILY, &1_u16.to_ne_bytes(), &[0; 8], // nlmsghdr, NLM_F_REQUEST
        &[family, 6, 0, 0], &[0xff; 4],                                             // TCP, any state
        &ports, &from, &to, &[0; 4], &[0xff; 8],                                    // any interface, no cookie
    ];
    let protocol = NETLINK_SOCK_DIAG.try_into().ok().map(Protocol::from_raw);
    let kernel = socket(AF_NETLINK, SocketType::DGRAM, protocol).ok()?;
    rustix::io::write(&kernel, &request.concat()).ok()?;
    let mut reply = [0_u8; 88];
    rustix::io::read(&kernel, &mut reply[..]).ok()?;
    // These are the last fields of `inet_diag_msg`.
    let field = |at: usize| Some(u32::from_ne_bytes(*reply[at..].first_chunk()?));
    let (user, inode) = (field(80)?, field(84)?);
    // The kernel falls back on a listener at the client's port. A closed socket has no inode, and counts as root's.
    let is_it = reply[4..6] == SOCK_DIAG_BY_FAMILY && reply[20..24] == ports && inode != 0;
    is_it.then_some(OpenSocket { user, inode })
}

pub(crate) fn user_in_tables(client: SocketAddr, server: SocketAddr) -> Option<u32> {
    let find = |is_v6: bool| {
        let ends = [client, server].map(|end| {
            let address = match end.ip() {
                IpAddr::V4(address) if is_v6 => octets(address.to_ipv6_mapped().into()),
                address => octets(address),
            };
            let words = address.as_chunks().0.iter().map(|word| u32::from_ne_bytes(*word));
            let words = Vec::from_iter(words.map(|word| format!("{word:08X}")));
            format!("{}:{:04X}", words.concat(), end.port())
        });
        let table = fs::read_to_string(if is_v6 { "/proc/net/tcp6" } else { "/proc/net/tcp" });
        table.ok()?.lines().find_map(|line| match Vec::from_iter(line.split_whitespace())[..] {
            [_, near, far, _, _, _, _, user, _, inode, ..]
                if ends == [near, far] && inode != "0" =>
            {
                user.parse().ok()
            }
            _ => None,
        })
    };
    // A reading can skip a line while other sockets close.
    [false, true, false, true].into_iter().find_map(find)
}

fn octets(address: IpAddr) -> Vec<u8> {
    match address {
        IpAddr::V4(address) => address.octets().into(),
        IpAddr::V6(address) => address.octets().into(),
    }
}
