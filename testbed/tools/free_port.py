"""Prints the first port of a free range for three nodes of `baton lab`, whose ports are 10 apart.

The argument is where the search begins. Suites that run side by side choose different ones.
"""

import socket
import sys


def is_free(port):
    with socket.socket() as it:
        it.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            it.bind(("127.0.0.1", port))
        except OSError:
            return False
    return True


start = int(sys.argv[1])
print(next(first for first in range(start, start + 500, 50) if all(map(is_free, range(first, first + 30)))))
