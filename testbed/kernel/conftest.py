"""Keeps these tests from running anywhere but in a sandbox, on a kernel with Open vSwitch's module."""

import os

import pytest


def pytest_runtest_setup():
    if not (os.path.exists("/run/sandbox") and os.path.isdir("/sys/module/openvswitch")):
        pytest.exit("these tests need a sandbox and the module openvswitch; nothing was run. Next: make kernel", 2)
