#!/bin/bash
# Which files of a script's folder are published, and which requirements are found.
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/../e2e/cli.sh"
needs python3
python=$(python3 -c 'import sys; print(sys.executable)')
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work" || exit 1
export LC_ALL=C

plan() { # STATUS SCRIPT [REQUIREMENTS]
    rm -rf root plan
    ends "$1" "$python" -B "$tests_folder/../products/compute/client/images/python_plan.py" 3.13.5 script "$work/p/$2" "${3:+$work/p/$3}"
}
has_files() {
    local found
    found=$(find root/app -type f -printf '%P\n' | sort | xargs)
    [ "$found" = "$*" ] || fail "published: $found"
}
requires() { [ "$(tr -s '\n ' ' ' <plan/requirements-0.txt)" = "$*" ] || fail "required: $(cat plan/*)"; }

mkdir -p p/pack/deep p/space p/more
touch p/{secret.py,data.csv,late.py,pack/{star,other,unused}.py,space/{used,unused}.py}
echo '__all__ = ["star"]' >p/pack/__init__.py
echo 'from .. import other; import main' >p/pack/deep/leaf.py
cat >p/main.py <<'END'
"""
import secret
"""
import importlib, numpy, pack.deep.leaf  # import secret
from pack import *
def later():
    from space import (
        used)
END
imported="main.py pack/__init__.py pack/deep/leaf.py pack/other.py pack/star.py space/used.py"
plan 0 main.py
has_files "$imported"
says "imports numpy, but has no requirements" err
[ ! -e plan ] || fail "a plan without requirements"

echo 'syntax of a later ?? version' >>p/main.py
plan 0 main.py
has_files "$imported"

printf 'import importlib\r\nimportlib.import_module("late")\r\n' | tee plain | iconv -t UTF-16 >p/wide.py
printf '[project]\ndependencies = ["from-project"]\n' >p/pyproject.toml
plan 0 wide.py
has_files late.py wide.py
cmp -s plain root/app/wide.py || fail "the script is not in UTF-8"
requires from-project

printf 'one==1 # why\r\n-r more\\base.txt\r\n' | iconv -t UTF-16 >p/requirements.txt
printf '\xef\xbb\xbftwo \\\n >=2\n--requirement=../requirements.txt\n-c pins.txt' >p/more/base.txt
echo 'three<3' >p/more/pins.txt
plan 0 wide.py
requires 'one==1 two >=2'
says 'three<3' plan/constraints.txt

printf '\xef\xbb\xbf# /// script\r\n# dependencies = [\r\n#   "inline",\r\n# ]\r\n# ///\r\n' >p/inline.py
plan 0 inline.py
requires inline
plan 0 inline.py more/pins.txt
requires 'three<3'

printf -- '-e .\none==1 --hash=sha256:00\n' >p/hashed.txt
plan 0 wide.py hashed.txt
requires 'one==1 --hash=sha256:00'
says "$(realpath p) #" plan/requirements-1.txt

printf 'one\n' | tee p/mixed.txt | iconv -t UTF-16LE >appended && cat appended >>p/mixed.txt
plan 1 wide.py mixed.txt
says "mixed.txt: line 2 has a zero byte" err
printf 'one\ncaf\xe9\n' >p/mixed.txt
plan 1 wide.py mixed.txt
says "mixed.txt: line 2 is not valid UTF-8" err

rm p/more/base.txt
plan 1 wide.py
says "more/base.txt: No such file" err
exit $failed
