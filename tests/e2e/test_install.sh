#!/bin/bash
# What `cmake --install` puts into an empty place works there, wherever it is moved to: programs run, and a project of somebody
# else finds the engine by find_package and by pkg-config.  The Debian packages hold the same files, and leave nothing behind.
# usage: test_install.sh DIRECTORY with the programs
# examples: celestia-log
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
build=$(dirname "$(realpath "$1")")
source_dir=$(realpath "$(dirname "$0")/../..")
work=$(in_memory)
trap 'rm -rf "$work"' EXIT
cd "$work" || exit 1
root=dd515365bb48a3093278a54005dbdff76048946e7e4d10c79db50835740b1b16 # docs/guide/embed.md
embeds() { # PROGRAM
    "$1" 2>&1 | grep -qx "root: $root" || fail "$1 does not print the root"
}

succeeds env DESTDIR="$work/stage" cmake --install "$build" --prefix /opt/dsdn
mv stage/opt/dsdn moved
[ -z "$(find stage -type f)" ] || fail "files outside of the prefix: $(find stage -type f | head -3)"
grep -rlF -e "$source_dir" -e "$build" -e "$work" moved && fail "these files name a folder of the build"

# ---- programs
phantom=()
[ ! -x "$build/bin/dsdn-dag-node" ] || phantom=(dsdn-dag-node dsdn-miner dsdn-wallet dsdn-signer)
for program in dsdn dsdn-agent storage-cli dsdn-node dsdn-ingress dsdn-s3 dsdn-mirror dsdn-validator dsdn-host dsdn-replay dsdn-coordinator dsdn-devnet "${phantom[@]}"; do
    moved/bin/$program --version | grep -q "^$program [0-9]" || fail "$program --version"
    [ -s moved/share/man/man1/$program.1 ] || fail "$program has no man page"
    for completion in bash-completion/completions/$program zsh/site-functions/_$program fish/vendor_completions.d/$program.fish; do
        grep -q -- "$program" moved/share/$completion || fail "$completion completes nothing"
    done
done
for link in ${phantom[0]:+phantom-node phantom-miner phantom-signer}; do succeeds "moved/bin/$link" --version; done
readelf -d moved/bin/* moved/libexec/dsdn/* | grep -E 'R(UN)?PATH' && fail "installed programs have a run path"
[ -x moved/libexec/dsdn/dsdn-guest ] || fail "dsdn-guest is not installed"
[ ! -x "$build/bin/dsdn-lan" ] || [ -x moved/libexec/dsdn/dsdn-lan ] || fail "dsdn-lan is not installed"
succeeds moved/bin/dsdn-replay generate --seed 1 --events 2000 -o log.dsdn
succeeds moved/bin/dsdn-replay --verify log.dsdn --require authorised
for unit in moved/lib/systemd/system/*.service; do
    program=$(sed -nE 's|^ExecStart=python3 /usr/([^ ]*).*|\1|p; s|^ExecStart=([^ ]*).*|bin/\1|p' "$unit")
    [ -x "moved/$program" ] || fail "$unit starts $program, which is not there"
done
[ -f moved/lib/systemd/system/dsdn-audit.timer ] || fail "the timer of the daily audit is not installed"

# ---- the engine in another project
cp -r moved/share/doc/dsdn-dev/examples project
succeeds cmake -S project -B project/build -DCMAKE_PREFIX_PATH="$work/moved"
succeeds cmake --build project/build
embeds project/build/embed
project/build/store "$work" text 2>&1 | grep -q "^store: USAGE: no network" || fail "the example of the client library does not run"
echo '#include "client/dsdn.h"' | c++ -Wall -Werror -fsyntax-only -Imoved/include/dsdn -x c++ - || fail "client/dsdn.h is not C++"
export PKG_CONFIG_PATH=$work/moved/lib/pkgconfig
# shellcheck disable=SC2046
succeeds cc project/embed.c -o embed $(pkg-config --cflags --libs dsdn)
embeds ./embed
# shellcheck disable=SC2046
succeeds cc "$source_dir/sdks/c/examples/tour.c" -o tour $(pkg-config --cflags --libs dsdn-sdk jansson)
refuses 1 "there is no home" env DSDN_HOME=nowhere LD_LIBRARY_PATH=moved/lib ./tour count.wasm
# The tree inside of that project: the same names, and none of our flags.
mkdir inside
cp project/embed.c inside
cat >inside/CMakeLists.txt <<C
cmake_minimum_required(VERSION 3.22)
project(inside LANGUAGES C)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
add_subdirectory($source_dir dsdn EXCLUDE_FROM_ALL)
add_executable(embed embed.c)
target_link_libraries(embed PRIVATE dsdn::roles)
C
succeeds cmake -G Ninja -S inside -B inside/build
succeeds ninja -C inside/build CMakeFiles/embed.dir/embed.c.o
grep '"command".*inside/embed\.c' inside/build/compile_commands.json >flags || fail "no command compiles the example"
grep -E -- ' -[DWfm]' flags && fail "flags are forced on others"
# Public headers stand for themselves, under flags that are stricter than ours.  What the lists are read through does not:
# it wants to know which list.
(cd moved/include/dsdn && find . -name '*.h' | sed 's|^\./||' | grep -vE '(declare|each|include)_[a-z]+\.h$') >headers
[ "$(wc -l <headers)" -gt 40 ] || fail "only $(wc -l <headers) headers"
sed 's/.*/#include "&"/' headers | while read -r line; do
    echo "$line" | cc -std=c11 -Wall -Wextra -Wpedantic -Wconversion -Werror -fsyntax-only -Imoved/include/dsdn -x c - || exit 1
done || fail "a header does not compile alone"

[ ! -e moved/include/dsdn/log/machine.h ] || fail "a header that packaging/headers.txt does not list is installed"

# ---- nothing is packed without the browser verifier; the installation is left out, so that nothing need be built
succeeds cmake -G Ninja -S "$source_dir" -B partial -DCMAKE_BUILD_TYPE=Release -DDSDN_TESTS=OFF -DDSDN_VERIFIER_CLANG=false
refuses 1 "lacks the browser verifier" cmake -P partial/packaging/archive.cmake
: >partial/cmake_install.cmake
refuses 1 "lacks the browser verifier" cpack --config partial/CPackConfig.cmake -B "$work/refused"
! compgen -G 'refused/*.deb' || fail "cpack leaves a package that is not whole"

# ---- Debian packages, in a root of their own
if can_run "the Debian packages" dpkg-shlibdeps; then
    succeeds bash -c 'umask 077 && exec cpack "$@"' - --config "$build/CPackConfig.cmake" -B "$work/packages"
    succeeds sh -c 'cd packages && sha256sum --check dsdn-*.tar.gz.sha256' # test_portable_archive.sh tries the archive
    mkdir -p debian/var/lib/dpkg/{info,updates}
    touch debian/var/lib/dpkg/status
    own() { dpkg --root="$work/debian" --log=/dev/null --force-not-root,depends,script-chrootless "$@"; }
    install -D /dev/null debian/etc/apparmor.d/abi/4.0 # as on Ubuntu 24.04
    succeeds own --install packages/*.deb
    says userns "debian$(readlink debian/etc/apparmor.d/dsdn)"
    rm debian/etc/apparmor.d/abi/4.0
    (cd debian/usr && find . -type f) | sort >packed
    (cd moved && find . -type f) | sort | diff - packed || fail "packages and installation differ"
    # scripts/reproduce compares two whole builds.
    find debian/usr ! -type l ! -perm 644 ! -perm 755 | grep . && fail "the modes of these files depend on the umask"
    ar tv packages/dsdn_*.deb | grep -v '^rw-r--r--' && fail "the package's headers depend on the umask"
    [ "$(find debian/usr -type f -printf '%T@\n' | sort -u | wc -l)" = 1 ] || fail "the packages record when they were built"
    grep -rlF -e "$(LC_ALL=C date -r "$build/bin/dsdn" '+%b %e %Y')" debian/usr/bin && fail "these programs have the date of their build"
    debian/usr/bin/dsdn-replay --verify log.dsdn --require authorised >/dev/null || fail "the packaged dsdn-replay does not verify"
    succeeds debian/usr/bin/dsdn-replay capsule log.dsdn --require authorised -o capsule.html
    [ -s debian/usr/share/dsdn/verifier/verifier.html ] || fail "the package lacks the browser verifier"
    succeeds env PATH="$work/debian/usr/bin:$PATH" debian/usr/share/doc/dsdn/examples/celestia-log/run.sh
    succeeds env PATH="$work/debian/usr/bin:$PATH" debian/usr/share/doc/dsdn/examples/celestia-network/run.sh
    succeeds own --remove dsdn dsdn-dev
    [ ! -L debian/etc/apparmor.d/dsdn ] || fail "removing leaves the AppArmor profile"
    [ -z "$(find debian -path debian/var -prune -o -type f -print)" ] || fail "removing leaves files"
fi
exit $failed
