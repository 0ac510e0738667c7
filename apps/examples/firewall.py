"""A firewall with REST: `PUT` and `DELETE` of `/apps/firewall/blocked/10.0.0.7`, and `GET` of `/apps/firewall/blocked`."""

from ipaddress import IPv4Address

from baton.app import App, Request, Response, Switch

app = App(durable=True)


@app.cluster.on_request
def serve(copy: Switch, request: Request) -> object:
    """Keeps each blocked address as a key of the cluster's state."""
    if (request.method, request.path) == ("GET", "/blocked"):
        return list(copy.cluster)
    if request.method not in ("PUT", "DELETE") or not request.path.startswith("/blocked/"):
        return Response(404, __doc__)
    try:
        address = str(IPv4Address(request.path.removeprefix("/blocked/")))
    except ValueError as error:
        return Response(400, str(error))
    copy.compare_and_set(address, True if request.method == "PUT" else None)
    return address


@app.on_gained
@app.on_change
def enforce(switch: Switch) -> None:
    """Brings a switch's flows in line with those keys."""
    for address in sorted({*switch.state} - {*switch.cluster}):
        del switch.state[address]
        switch.flow(f"delete ip,nw_src={address}")
    for address in switch.cluster:
        switch.state[address] = True
        switch.flow(f"priority=1000,ip,nw_src={address},actions=drop")
