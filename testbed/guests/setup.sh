#!/usr/bin/env bash
# Installs Ryu, os-ken and Faucet where they are missing: from PyPI, into the virtual environment target/guests.
#
#     testbed/guests/setup.sh [--faucet-tests]
#
# --faucet-tests adds the programs that Faucet's own tests call. POX and Floodlight are in neither PyPI nor Debian.
set -euo pipefail
cd "$(dirname "$0")/../.."

place=target/guests
# Debian's Mininet belongs to Debian's Python, and Faucet's tests import it.
python=/usr/bin/python3

from_debian() {
    local package missing=()
    for package in "$@"; do
        [ "$(dpkg-query -Wf '${db:Status-Status}' "$package" 2>/dev/null)" = installed ] || missing+=("$package")
    done
    # RUNLEVEL keeps services from being started.
    RUNLEVEL=1 testbed/tools/install.sh "${missing[@]}"
}

pip() {
    "$place/bin/pip" --quiet --disable-pip-version-check "$@" --no-deps --no-build-isolation
}

install_guests() {
    echo "installing Ryu, os-ken and Faucet into $place" >&2
    "$python" -c 'import ensurepip' 2>/dev/null || from_debian python3-venv
    from_debian python3-dev gcc
    "$python" -m venv --clear --system-site-packages "$place"
    # Ryu does not build with a later setuptools.
    pip install setuptools==66.1.1 wheel==0.45.1 pbr==7.1.3 packaging==26.4
    pip install --no-compile --requirement testbed/guests/requirements.txt

    local ryu app
    ryu=$(echo "$place"/lib/python*/site-packages/ryu)
    # Ryu's WebSockets import a name that is missing from every eventlet that runs on this Python.
    sed -i 's/from eventlet.wsgi import ALREADY_HANDLED/ALREADY_HANDLED = None/' "$ryu/app/wsgi.py"

    # os-ken is Ryu renamed, without the sample applications.
    mkdir "$place/apps" "$place/faucet"
    for app in simple_switch_13 simple_switch_stp_13; do
        sed 's/^from ryu.app import/import/; s/^from ryu/from os_ken/; s/RyuApp/OSKenApp/' \
            "$ryu/app/$app.py" >"$place/apps/$app.py"
    done

    # Faucet's source package has its tests, and ofctl_rest for os-ken.
    pip download --no-binary faucet --dest "$place" "$(grep '^faucet==' testbed/guests/requirements.txt)"
    tar --extract --no-same-owner --strip-components=1 --directory "$place/faucet" --file "$place"/faucet-*.tar.gz
}

if [[ $* != '' && $* != --faucet-tests ]]; then
    echo "error: unknown argument $*; nothing was installed. Next: $0 [--faucet-tests]" >&2
    exit 2
fi

if ! cmp --silent testbed/guests/requirements.txt "$place/installed.txt"; then
    install_guests
    cp testbed/guests/requirements.txt "$place/installed.txt"
fi

if [ "$*" = --faucet-tests ]; then
    from_debian conntrack dnsmasq-base ethtool fping freeradius iperf isc-dhcp-client ladvd lsof ndisc6 net-tools \
        netcat-openbsd psmisc python3-netifaces python3-psutil tcpdump traceroute wpasupplicant
    pip install --no-compile bitstring==3.1.9 exabgp==4.2.25 scapy==2.7.0
    # ndisc6 has a program of this name too, with other options.
    ln -sf /usr/bin/traceroute6.db "$place/bin/traceroute6"
fi
