# Two VLANs and an ACL on a stack of two switches, for `mn --topo linear,2,3`.
vlans:
  office: {vid: 100, faucet_vips: [10.0.0.254/8]}
  visitors: {vid: 200}
acls:
  no-ping-to-second:
    - rule: {eth_type: 0x0800, ip_proto: 1, icmpv4_type: 8, ipv4_dst: 10.0.0.2, actions: {allow: false}}
    - rule: {actions: {allow: true}}
dps:
  s1:
    dp_id: 1
    stack: {priority: 1}
    interfaces:
      1: {native_vlan: office}
      2: {native_vlan: office, acls_in: [no-ping-to-second]}
      3: {native_vlan: visitors}
      4: {stack: {dp: s2, port: 4}}
  s2:
    dp_id: 2
    interfaces:
      1: {native_vlan: office}
      2: {native_vlan: office}
      3: {native_vlan: visitors}
      4: {stack: {dp: s1, port: 4}}
