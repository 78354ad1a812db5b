# shellcheck shell=bash
# logs.sh: where benchmarks get their logs.  They have the newest protocol of the programs in PATH.

# make_log KIND OUT OPTION...: does nothing if OUT exists.
#
#   events    random events without proofs, with the options of `dsdn-replay generate`
#   network   a public network with a committee and Celestia's proofs, with the options of bench-old-network
make_log() {
    local out=${2%/} protocol
    [ ! -e "$out" ] || return 0
    protocol=$(dsdn-replay --version | sed -n 's/.* to \([0-9.]*\)).*/\1/p')
    rm -rf "$out.part" && mkdir -p "$(dirname "$out")" || return
    case $1 in
    events) dsdn-replay generate --protocol "$protocol" --seed 1 --quiet -o "$out.part${2#"$out"}" "${@:3}" ;;
    network) bench-old-network "$out.part" --protocol "${protocol%%.*}" "${@:3}" ;;
    esac >/dev/null && mv "$out.part" "$out"
}
