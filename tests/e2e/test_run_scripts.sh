#!/bin/bash
# `dsdn run` of scripts and container images on a development network: both modes, repeating a run, the bytes after an edit, contracts,
# models, and other publishers.
# usage: test_run_scripts.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/images.sh
. "$(dirname "$0")/images.sh"
needs qemu-system-x86_64 skopeo umoci
start_image_network "$1" DSDN_ECONOMY=1

other() { dsdn "$@" --home "$dev/operator-2"; }
balance() { dsdn balance --json --quiet | jq .details.balance; }
stored_bytes() { # of all objects in the log
    dsdn-replay query "$dev/coordinator/log" --require authorised --table object --format ndjson --quiet | jq -s '[.. | .size? // empty | tonumber] | add'
}

# ---- an exact run: what differs on any real machine is the same on two nodes, here, and for anybody later
cat >probe.py <<'END'
import os, random, sys, threading, time
order = []
threads = [threading.Thread(target=order.append, args=(n,)) for n in range(8)]
for thread in threads: thread.start()
for thread in threads: thread.join()
print(sys.argv[1:], sys.stdin.read(), os.environ["COLOR"], open("/in/note").read())
print({"a", "b", "c"}, random.random(), time.time_ns(), order)
print("to the log", file=sys.stderr)
END
mkdir files && printf noted >files/note && printf fed >input
probe=(probe.py --input input --dir files --env COLOR=red)
fixed=(--seed same --time 1800000000)
ends 0 dsdn image list --json
holds '.details.bases == []'
ends 0 dsdn run --public "${probe[@]}" "${fixed[@]}" -- one "two words"
[ $failed = 0 ] || exit 1
says "['one', 'two words'] fed red noted"
for text in "publishing the base python" "ran on nodes" "(exact, public)" "to the log"; do says "$text" err; done
mv out first
id=$(sed -n 's/^workload //p' err)
ends 0 dsdn status "$id" --json
holds '.details | .kind == "image" and .mode == "exact" and .program == "probe.py" and (.nodes | length) == 2 and .steps == 10 * .instructions'
count=$(jq .details.instructions out)
ends 0 dsdn logs "$id"
says "to the log"
ends 0 dsdn run --local "${probe[@]}" "${fixed[@]}" -- one "two words"
says "ran on this machine (exact, nothing uploaded): $count instructions" err
cmp -s out first || fail "the local run differs"
ends 0 dsdn init --home stranger --join "$(<"$dev/ticket")"
ends 0 env XDG_CACHE_HOME="$work/cache" dsdn run --repeat "$id" --home stranger --json -o repeated
holds ".details.matches and .details.steps == $count"
cmp -s repeated first || fail "the repeated run differs"
echo 'import os, time; print(int(time.time()), os.urandom(16).hex())' >fresh.py
before=$(date +%s)
ends 0 dsdn run fresh.py --public --json -o fresh
read -r clock random <fresh
((before <= clock && clock <= $(date +%s) + 10)) || fail "the clock of a script starts at $clock, and not at $before"
ends 0 dsdn run --repeat "$(jq -r .details.workload.id out)"
cmp -s out fresh || fail "the repeated run has another seed or time"
ends 0 dsdn run fresh.py --local
! grep -q "$random" out || fail "two runs of a script have the same random bytes"
ends 0 dsdn init --home reader --join "$(<"$dev/ticket")"
ends 0 dsdn image list --home reader --json
holds '[.details.bases[].name] == ["python"] and [.details.machines[].memory_mib] == [512]'

# ---- refusals cost nothing
is_billed() { dsdn status "$id" --json | jq -e .details.cost >/dev/null; }
await is_billed || fail "the run has no receipt"
before=$(balance)
mkdir -p broken && echo '{' >broken/index.json
refuses 1 "cannot be auctioned" dsdn run --public probe.py --auction
refuses 1 "at most --memory 2048" dsdn run --public probe.py --memory 3000
refuses 1 "--fee must be at least" dsdn run --public probe.py --fee 0.001
refuses 6 "no node accepts --memory 9000" dsdn run --public probe.py --fast --memory 9000 --timeout 3
refuses 2 'no base "ruby"' dsdn run --public probe.py --base ruby
refuses 6 "Nothing was paid" dsdn run --public probe.py --home stranger
! dsdn run --public oci:broken 2>err || fail "a malformed image was accepted"
[ "$(balance)" = "$before" ] || fail "a refused run changed the balance"

# ---- a traceback, and /data
echo 'import missing_package' >faulty.py
ends 6 dsdn run --public faulty.py --fast
says ModuleNotFoundError err
says "requirements.txt" err
echo 'open("/data/marks", "a").write("x"); print(open("/data/marks").read())' >mark.py
ends 0 dsdn run --public mark.py --fast --store-after store
ends 0 dsdn run --public mark.py --store store
says xx

# ---- after an edit, only the script travels
mkdir numeric && echo numpy >numeric/requirements.txt
echo 'import numpy; print(numpy.arange(10).sum())' >numeric/sum.py
ends 0 dsdn estimate numeric/sum.py --json
holds '.details.size > 0 and .details.mode == null'
ends 0 dsdn estimate numeric/sum.py --exact --json
holds '.details.mode == "exact" and .details.upload_bytes > 10000000'
empty=$(stored_bytes)
ends 0 dsdn run --public numeric/sum.py
says 45
once=$(stored_bytes)
sed -i s/10/11/ numeric/sum.py
ends 0 dsdn run --public numeric/sum.py --fast
says 55
twice=$(stored_bytes)
echo "NumPy: $((once - empty)) bytes, and $((twice - once)) after an edit"
((twice > once && 100 * (twice - once) <= once - empty)) || fail "the edit stored over 1 % of the first run's bytes"

# ---- JavaScript, in a contract
echo 'module.exports = (a) => a * 2' >double.js
echo 'console.log(require("./double")(process.argv[2]))' >main.js
ends 0 dsdn market order 1 --hours 24 --price 0.05 --images --yes --json
ends 0 dsdn run --public main.js --fast --contract "$(jq -r '.details.list[0].id' out)" -- 21
says 42
says "ran on node " err

# ---- a container image, which another account then publishes as a base
succeeds dsdn image export python oci:image:latest
echo 'GREETING = "hello from the image"' >greeting.py
succeeds umoci insert --rootless --image image:latest greeting.py /opt/lib/greeting.py
succeeds umoci config --image image:latest --config.env PYTHONPATH=/opt/lib --config.cmd cat --config.cmd /opt/lib/greeting.py
ends 0 dsdn run --public oci:image:latest
says "hello from the image"
mkdir based && echo 'import greeting; print(greeting.GREETING)' >based/greet.py
ends 0 other image publish greeter oci:image:latest --json
publisher=$(jq -r .details.publisher out)
ends 0 dsdn run --public based/greet.py --fast --base "$publisher/greeter"
says "hello from the image"
ends 0 other image delegate "$(dsdn image list --json | jq -r .details.publisher)" --json
refuses 2 'no base "greeter"' dsdn run --public based/greet.py --base "$publisher/greeter"
ends 0 other image delegate "$publisher"
ends 0 other list
ends 0 other delete "$(grep -o 'base-greeter-[0-9a-f]*' out)"
refuses 6 "the base greeter is no longer stored" dsdn run --public based/greet.py --base "$publisher/greeter"
refuses 6 "no longer stored" dsdn image list --image-publisher "$publisher"

# ---- a model has its own defaults, and earns its royalty
echo 'import random, sys; print(sys.argv[1].upper(), random.random())' >shout.py
refuses 1 "--yes" dsdn market publish shout.py --name shout
ends 0 other market publish shout.py --name shout --royalty 0.5 --fast --nodes 1 --seconds 100 --yes
ends 0 dsdn run --public --model "$(dsdn market models --json | jq -r '.details.list[0].id')" --json -- quiet
holds '.details | (.output | startswith("QUIET")) and (.workload | .mode == "fast" and (.nodes | length) == 1 and .steps_max == 100000000000)'
has_earned() { dsdn market models --json | jq -e '.details.list[0].earned == "50000000"' >/dev/null || { nap 2 && false; }; }
await has_earned || fail "the model earned no royalty"
