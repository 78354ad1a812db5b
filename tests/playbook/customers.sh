# shellcheck shell=bash disable=SC2154
# The lab, the start-up and the archive join, get their tokens in one payment, and follow their chapters at small sizes.
# tests/e2e/test_journey_*.sh check more of each chapter, on a development network.

# shellcheck source=tests/e2e/manual.sh
. "$tests/e2e/manual.sh"

# Each customer has a home on the laptop, which is also the working directory.
as_customer() { # COMMANDS [NAME=VALUE...]
    does "HOME=~/$customer; cd; set -u -o pipefail; $1" PIP_NO_INDEX=1 PIP_FIND_LINKS=/shared/wheels "${@:2}"
}
follows() { as_customer "$(block "guide/$chapter" "$1" sh "${2:-1}")${3:-}" "${@:4}"; } # HEADING [N [MORE_COMMANDS [NAME=VALUE...]]]
welcome() { # CUSTOMER CHAPTER: with the files of shared/CUSTOMER
    customer=$1 chapter=$2 home=$(files_of laptop)/home/owner/$1
    echo "$SECONDS s: the $customer"
    chmod -R a+rX "shared/$customer" shared/wheels
    does "cp -r /shared/$customer ~; cp ticket ~/$customer"
    as_customer "$(command_with 'user$ dsdn init' | cut -c 7-) >&2; dsdn address"
    does "$(command_with 'dsdn pay "$ADDRESS"') --yes" "ADDRESS=$(tail -n 1 out)"
    await has_tokens || fail "the $customer has got no tokens: $(<out)"
}
has_tokens() { laptop "HOME=~/$customer; dsdn balance --json | jq -e '.details.balance | tonumber > 100e8'"; }

with_minilm || fail "the model is not in the cache"
mkdir -p shared/{lab/measurements,startup/embed,archive/scans/1950} && cp -rT "$PIP_FIND_LINKS" shared/wheels

lab_journey() {
    write_measurements shared/lab/measurements 2 1000 >expected.csv
    welcome lab analyse
    follows "Store the data"
    follows "Write the analysis"
    follows "Run it"
    says "committed to dsdn://findings/means"
    ! file_has "one node runs it" out || fail "no second operator has checked the run"
    as_customer 'dsdn init --join "$(cat ticket)" --home colleague >&2; dsdn address --home colleague'
    follows "Share the result" 1 '; echo "$link"' "colleague=$(tail -n 1 out)"
    follows "Share the result" 2 "" "link=$(tail -n 1 out)" DSDN_HOME=colleague
    cmp expected.csv "$home/means.csv" || fail "the means differ from the native ones"
}

# Loading the model in QEMU can outlast the chapter's time limit.  So there the jobs only count bytes, and the rest is the same.
startup_journey() {
    local name
    write_documents shared/startup/documents 3
    [ -n "${is_emulated:-}" ] || cp -rT "$minilm" shared/startup/embed/model
    welcome startup batch
    follows "Store the documents"
    if [ -n "${is_emulated:-}" ]; then
        not_run "the start-up's model, because the nodes use emulation"
        printf '%s\n' 'import pathlib' 'for path in pathlib.Path("/in").glob("*.txt"):' \
            '    pathlib.Path(f"/data/{path.stem}.npy").write_text(f"{len(path.read_bytes())}\n")' >shared/main.py
        chmod a+r shared/main.py && as_customer "cp /shared/main.py embed"
    else
        follows "Write the project" 2
    fi
    follows "Run it over all documents"
    says "renting a slot"
    says "all jobs are finished, and their outputs are in dsdn://vectors"
    follows "Run it over all documents" 2
    mkdir -p expected
    sed "s|\"/in\"|\"$work/shared/startup/documents\"|; s|/data/|$work/expected/|" "$home/embed/main.py" | (cd shared/startup/embed && native -)
    for name in 0000{0,1,2}.npy; do succeeds cmp "expected/$name" "$home"/vectors/*/"$name"; done
}

# The chapter is one shell, whose gateway ends with it.
archive_journey() {
    local n heading steps="trap 'kill \$(jobs -p); wait' EXIT"$'\n'
    for n in 1 2 3; do head -c ${n}00000 /dev/urandom >"shared/archive/scans/1950/$n.tif"; done
    welcome archive archive
    for heading in "Make a locked bucket:"{1,2} "Store the scans:1" "Check every copy:1" "Restore the scans:"{1,2}; do
        steps+=$(block guide/archive "${heading%:*}" sh "${heading#*:}")$'\n'
    done
    as_customer "${steps}dsdn bucket locks archive --json >locks.json"
    succeeds diff -r shared/archive/scans "$home/restored/scans"
    jq -e '.passed and (.files | length) == 3' "$home"/reports/archive-*.json >out || fail "the report has not passed"
    jq -e '.details.locks | length > 0' "$home/locks.json" >out || fail "the log has no lock"
}

for journey in ${JOURNEYS:-archive lab startup}; do "${journey}_journey"; done
