#!/bin/bash
# Downloads into places that are not a new, private, local folder.
# usage: test_destinations.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
run=$(realpath "$(dirname "$0")/../../scripts/dev-run.sh")
work=$(in_memory)
export LC_ALL=C DSDN_BLOCK_MS=100 DSDN_PORTS=$port_range DSDN_DEV=$work/network DSDN_BIN=$bin DSDN_HOME=$work/network/user PATH=$bin:$PATH
trap '"$run" stop; chmod -R u+rwX "$work"; clean_up' EXIT
cd "$work" || exit 1
umask 022
DSDN_PARAMETERS="$no_missed_challenges" "$run" start >out 2>err || { cat err; exit 1; }

same() { diff -rq --no-dereference "$1" "$2" >differences 2>&1 || fail "$1 and $2 differ: $(head -c 600 differences)"; }
has() { # FORMAT VALUE FILE
    [ "$(stat -c "$1" "$3")" = "$2" ] || fail "$3 has $1 = $(stat -c "$1" "$3"), not $2"
}
warns_once() { [ "$(grep -c "$1" err)" = 1 ] || fail "not one warning about \"$1\": $(<err)"; }
outdated() { # FOLDER: a copy of the tree with older content
    cp -a tree "$1"
    echo old | tee "$1/a" >"$1/sub/b"
    touch -d 2001-01-01 "$1/a" "$1/sub/b"
}

mkdir -p tree/sub
seq 30000 >tree/a
echo b >tree/sub/b
echo long >"tree/$(printf 'n%.0s' {1..255})"
printf data | dd of=tree/sparse bs=1 seek=1000000 status=none
truncate -s 3M tree/sparse
ln -s a tree/link
chmod 664 tree/a
chmod 750 tree/sub tree/sub/b
touch -d 2020-01-01 tree/a
succeeds dsdn sync tree dsdn://tree
succeeds dsdn upload tree/a tree/sparse --public
succeeds dsdn upload tree/sub/b
succeeds dsdn car import "$tests_folder/corpus/car/good.car" dsdn://blocks
sources=(a dsdn://tree/a)

# ---- file systems that lack something ----
ends 0 refusing times,modes,owners,xattrs,hardlinks,fallocate,noreplace dsdn sync dsdn://tree share -q
same tree share
warns_once "time cannot be set"
warns_once "permissions cannot be set"
ends 0 refusing symlinks dsdn sync dsdn://tree stick -q
warns_once "saved as text"
[ "$(<stick/link)" = a ] || fail "the target of the link is lost"
for lacks in times,modes,owners hardlinks,noreplace tmpfile,hardlinks,noreplace; do
    for source in "${sources[@]}"; do
        rm -rf one && mkdir one
        ends 0 refusing $lacks dsdn get "$source" -o one/a
        ends 0 refusing $lacks dsdn get "$source" -o one/a --force
        same tree/a one/a
        [ "$(ls -A one)" = a ] || fail "without $lacks, a download leaves $(ls -A one)"
    done
done

# ---- holes, links and special folders ----
succeeds dsdn get sparse -o sparse
for file in sparse share/sparse; do
    same tree/sparse $file
    [ "$(stat -c %b $file)" -le $(($(stat -c %b tree/sparse) * 2 + 64)) ] || fail "$file is not sparse"
done
outdated team
chmod 2770 team/sub
ln team/a snapshot
ln -s team to-team
ends 0 dsdn get dsdn://tree -o to-team --force -q
same tree team
has %a 2750 team/sub
warns_once "other hard links"
[ "$(<snapshot)" = old ] || fail "another hard link was overwritten"
ln -s target to-target
for source in "${sources[@]}"; do
    echo old >target
    ends 0 dsdn get "$source" -o to-target --force
    same tree/a target
done
ends 0 dsdn get b -o target --force --json
says "only its owner"

# ---- pipes and descriptors ----
mkfifo pipe
for command in "get a" "get dsdn://tree/a" "car export dsdn://blocks"; do
    read -ra fetch <<<"dsdn $command -q"
    "${fetch[@]}" -o - >wanted
    cat pipe >piped &
    ends 0 "${fetch[@]}" -o pipe
    wait $!
    same wanted piped
    cp wanted appended
    "${fetch[@]}" -o /dev/stdout >>appended
    "${fetch[@]}" -o /dev/fd/7 7>>appended
    cat wanted wanted wanted | cmp -s - appended || fail "$command does not append"
    ends 2 "${fetch[@]}" -o /dev/full
    ! "${fetch[@]}" -o - 2>err >&- || fail "$command succeeds without standard output"
done
dsdn get sparse -o - 2>err | true
[ "${PIPESTATUS[0]}" = 2 ] || fail "a closed pipe is not an error"

# ---- mount points and a full disk ----
if can_run "mounts" namespaces; then
    mounted() { unshare --map-root-user --mount bash -ec "$1" >out 2>err || fail "$1: $(<err)"; }
    outdated container
    for command in "get a -o container/a --force" "sync dsdn://tree container"; do
        seq 90000 >host
        mounted "mount --bind host container/a; dsdn $command"
        same tree/a host
    done
    mkdir small
    for path in small/a container/a; do
        mounted "mount -t tmpfs -o size=64k none small; echo old >small/a; mount --bind small/a container/a
                 dsdn get a -o $path --force || cat small/a; ls -A small"
        says "No space" err
        [ "$(<out)" = $'old\na' ] || fail "a full disk damaged $path"
    done
    mounted "mount -t tmpfs -o size=64k none small; truncate -s 1M small/a; mount --bind small/a container/a
             ! dsdn get a -o container/a --force"
    says "is now incomplete" err
fi

# ---- other users ----
user=(dsdn)
outdated locked
echo extra >locked/sub/extra
if [ "$(id -u)" = 0 ] && chown -R 4321:4321 locked; then
    outdated theirs
    rm theirs/sparse
    chown -R 4321:4322 theirs
    ends 0 dsdn get dsdn://tree -o theirs --force -q
    same tree theirs
    has %u:%g:%a 4321:4322:750 theirs/sub/b
    warns_once "its owner is root"

    mkdir home
    cp "$DSDN_HOME"/{key,network,genesis.json} "$bin/dsdn" home
    chown -R 4321 home
    chmod 755 "$work"
    user=(setpriv --reuid 4321 --regid 4321 --clear-groups env DSDN_HOME="$work/home" home/dsdn)
    for command in "get a -o etc/a --force" "get dsdn://tree/a -o etc/a --force" "sync dsdn://tree etc"; do
        rm -rf etc && outdated etc
        chown -R 4321 etc/a etc/sub
        # shellcheck disable=SC2086
        ends 0 "${user[@]}" $command -q
        same tree/a etc/a
        has %u:%g 4321:0 etc/a
    done
    mkdir -m 1777 shared
    install -m 666 -o 4322 /dev/null shared/planted
    ends 2 "${user[@]}" get b -o shared/planted --force
    has %s 0 shared/planted
    mkdir -m 733 drop
    ends 0 "${user[@]}" get a -o drop/a
    same tree/a drop/a
else
    skip_part "other users" "not root"
fi
chmod -R a-w locked
ends 0 "${user[@]}" sync dsdn://tree locked --delete --force -q
! grep -v "no copies are kept" err || fail "a restore over read-only files warns"
same tree locked
has %a 555 locked
has %a 550 locked/sub
exit $failed
