# shellcheck shell=bash
# For docs/recovery.md: starts three named nodes, saves cluster.snapshot, and empties the disks of two.

port=6650
pids=()
for name in ctl-a ctl-b ctl-c; do
    cat >$name.toml <<END
[node]
name = "$name"
data_dir = "$name"
[listen]
openflow = "127.0.0.1:$((port + 3))"
peer = "127.0.0.1:$((port + 4))"
admin = "127.0.0.1:$((port + 5))"
http = "127.0.0.1:$((port + 6))"
[cluster]
seeds = ["127.0.0.1:6654", "127.0.0.1:6664", "127.0.0.1:6674"]
founders = 3
END
    baton run --config $name.toml &>$name.log &
    pids+=($!)
    port=$((port + 10))
done
baton wait --for nodes=3 --for healthy && baton snapshot save cluster.snapshot || return
kill -KILL "${pids[@]:1}"
wait "${pids[@]:1}"
for name in ctl-b ctl-c; do
    rm -r $name
    baton run --config $name.toml &>$name.log &
done
wait_until 60 prints 'cannot recover by itself' status
wait_until 60 reports '[.nodes[].state][1:] == ["empty", "empty"]' status
