#!/bin/bash
# scripts/packages refuses a system that is too old before it installs anything, and agrees with CMake about what is too old.
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/../e2e/cli.sh"
root=$tests_folder/.. work=$(in_memory)
trap clean_up EXIT
cd "$work" && mkdir bin modules scripts && cp "$root"/scripts/{packages,toolchains} scripts || exit 1
program() { printf '#!/bin/sh\n%s\n' "$2" >"bin/$1" && chmod +x "bin/$1"; } # NAME SCRIPT

# An ordinary user's machine with no package installed, on which sudo only takes notes.
program id 'echo 1000'
program sudo 'echo "$*" >>asked; [ "$1" != tee ] || cat'
program apt-get 'exit 1'
program dpkg-query 'exit 1'
program apt-cache 'cat policy'
export PATH=$work/bin:$PATH PKG_CONFIG_LIBDIR=$work/modules PKG_CONFIG_PATH=
offer() { printf '%s:\n  Installed: (none)\n  Candidate: %s\n' "$@" >policy; } # PACKAGE VERSION...

offer libcurl4-openssl-dev 7.81.0-1ubuntu1.20 libssl-dev 3.0.2-0ubuntu1 gcc 4:11.2.0-1ubuntu1
refuses 1 "too old" env CC=false scripts/packages default
says "libcurl4-openssl-dev is 7.81.0; DSDN needs 7.87" err
says "is 11.2.0; DSDN needs 16" err
says "docs/dependencies.md" err
! grep libssl err || fail "a version that will do is refused"
! grep install asked || fail "packages are installed on a system that is too old"
offer libcurl4-openssl-dev 7.100.0-1 gcc 4:16.2.0-3
ends 0 env CC=false scripts/packages default
says install asked

# What is installed counts, whatever apt offers.
cat "$root"/{.,net,adapters,services,sinks,sinks/sandbox,client,views,products/{network,{storage,compute}{,/client}}}/CMakeLists.txt |
    grep -oP 'REQUIRED .*?\K[\w-]+>=[\d.]+' | sort -u >required
says libcurl required
while read -r requirement; do
    module=${requirement%>=*} version=${requirement#*>=}
    printf 'Name: a\nDescription: a\nVersion: 0.1\n' >"modules/$module.pc"
    refuses 1 "is 0.1; DSDN needs $version"$'\n' scripts/packages
    sed -i "s/0.1/$version/" "modules/$module.pc"
done <required
ends 0 scripts/packages
exit $failed
